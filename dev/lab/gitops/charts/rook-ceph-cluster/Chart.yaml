apiVersion: v2
name: rook-ceph-cluster
description: Names, labels and kinds of the real chart, for the lab.
type: application
version: v1.19.5
appVersion: "v1.19.5"
