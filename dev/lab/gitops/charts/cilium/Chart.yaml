apiVersion: v2
name: cilium
description: Names, labels and kinds of the real chart, for the lab.
type: application
version: 1.18.2
appVersion: "1.18.2"
