apiVersion: v2
name: e2d-backup
description: Continuous backup of a Kubernetes control plane, or of any other etcd
type: application
version: 0.7.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, backup]
annotations:
  licenses: Apache-2.0
