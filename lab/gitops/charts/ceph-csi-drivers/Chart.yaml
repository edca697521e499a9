apiVersion: v2
name: ceph-csi-drivers
description: In place of the real chart, for the lab. It has accounts, and no drivers.
type: application
version: 1.0.4
