# Checks whether k0s has data from which it can resume.

# has_data_of ROLE DIRECTORY: etcd creates its log only after it has reached its peers. A worker
# needs valid credentials.
has_data_of() {
  case $1 in
    controller) [ -e "$2/etcd/member/snap/db" ] && [ -e "$2/etcd/member/wal" ] ;;
    *) [ -e "$2/kubelet.conf" ] && ! kubelet_has_expired "$2" ;;
  esac
}

# kubelet_has_expired DIRECTORY: a kubelet renews its certificate only while it runs. After some
# months without a start, the certificate has expired, and k0s would exit repeatedly. The file also
# has the private key.
kubelet_has_expired() {
  kubelet_certificate=$1/kubelet/pki/kubelet-client-current.pem
  openssl x509 -noout -in "$kubelet_certificate" 2>/dev/null || return 1
  ! openssl x509 -noout -checkend 0 -in "$kubelet_certificate" >/dev/null
}
