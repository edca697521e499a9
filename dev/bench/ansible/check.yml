# The five facts of each VM as a role checks them: one task for each fact, in a loop over the VMs of
# the host. No task changes anything. A wrong fact fails its task.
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

    - name: unit state
      ansible.builtin.systemd_service:
        name: "microvm@{{ item.name }}.service"
      loop: "{{ vms }}"
      loop_control: { label: "{{ item.name }}" }
      register: found
      failed_when: found.status.ActiveState != 'inactive'

    - name: ownership record
      ansible.builtin.stat:
        path: "{{ item.record }}"
        checksum_algorithm: sha1
        get_mime: false
        get_attributes: false
      loop: "{{ vms }}"
      loop_control: { label: "{{ item.name }}" }
      register: found
      failed_when: found.stat.checksum | default('') != item.recordSha1

    - name: volume image size
      ansible.builtin.stat:
        path: "{{ item.image }}"
        get_checksum: false
        get_mime: false
        get_attributes: false
      loop: "{{ vms }}"
      loop_control: { label: "{{ item.name }}" }
      register: found
      failed_when: found.stat.size | default(0) != item.imageBytes

    - name: autostart
      ansible.builtin.stat:
        path: "/var/lib/pulumi-microvm/autostart/{{ item.name }}"
        get_checksum: false
        get_mime: false
        get_attributes: false
      loop: "{{ vms }}"
      loop_control: { label: "{{ item.name }}" }
      register: found
      failed_when: found.stat.exists
