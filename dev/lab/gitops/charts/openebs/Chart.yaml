apiVersion: v2
name: openebs
description: Names, labels and kinds of the real chart, for the lab.
type: application
version: 4.3.3
appVersion: "4.3.3"
