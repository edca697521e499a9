apiVersion: v2
name: gitea
description: Names, labels and kinds of the real chart, for the lab.
type: application
version: 12.4.0
appVersion: "1.26.1"
