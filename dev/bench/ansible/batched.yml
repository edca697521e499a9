# The same five facts with as few module calls as possible: one call checks all VMs of a host if a
# module allows it. Only the module stat reads the target of a link, so that task remains a loop.
- hosts: hypervisors
  tasks:
    - name: current link
      ansible.builtin.stat:
        path: "/var/lib/microvms/{{ item.name }}/current"
        get_checksum: false
        get_mime: false
        get_attributes: false
      loop: "{{ vms }}"
      loop_control: { label: "{{ item.name }}" }
      register: found
      failed_when: found.stat.lnk_target | default('') != item.runner

    # The list contains no stopped units of a template.
    - name: unit state
      ansible.builtin.service_facts:
      failed_when: >-
        units | intersect(running) | length > 0
      vars:
        names: "{{ vms | map(attribute='name') }}"
        units: "{{ names | map('regex_replace', '^(.*)$', 'microvm@\\1.service') }}"
        running: "{{ ansible_facts.services | default({}) | dict2items
          | selectattr('value.state', 'equalto', 'running') | map(attribute='key') }}"

    - name: ownership record
      ansible.builtin.find:
        paths: /var/lib/pulumi-microvm/vms
        patterns: "*.json"
        get_checksum: true
      register: records
      failed_when: >-
        vms | map(attribute='recordSha1') | difference(records.files | map(attribute='checksum'))
        | length > 0

    - name: volume image size
      ansible.builtin.find:
        paths: /var/lib/microvms
        patterns: "*.img"
        recurse: true
        depth: 2
      register: images
      failed_when: >-
        vms | rejectattr('image', 'in', images.files
        | selectattr('size', 'equalto', vms[0].imageBytes)
        | map(attribute='path')) | list | length > 0

    - name: autostart
      ansible.builtin.find:
        paths: /var/lib/pulumi-microvm/autostart
      register: marks
      failed_when: >-
        vms | selectattr('name', 'in', marks.files | map(attribute='path') | map('basename')) | list
        | length > 0
