apiVersion: v2
name: e2d
description: A self-healing etcd cluster with continuous backup, managed by e2d
type: application
version: 0.7.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd]
annotations:
  licenses: Apache-2.0
