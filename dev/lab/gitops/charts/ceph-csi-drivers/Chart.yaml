apiVersion: v2
name: ceph-csi-drivers
description: Names and kinds of the real chart, for the lab.
type: application
version: 1.0.4
