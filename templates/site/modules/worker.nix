# For VMs with the role worker or controller+worker.
{
  # Kernel modules that your pods need, for example for iSCSI volumes:
  # boot.kernelModules = [ "iscsi_tcp" ];
}
