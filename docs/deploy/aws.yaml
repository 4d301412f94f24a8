# /etc/e2d.yaml for each instance of a three-node Auto Scaling group, with TLS and backups. Replace
# BUCKET with your bucket name; e2d does not start until you do. The instance role must be allowed
# to read and write the bucket, and to list the instances (docs/operations/aws.md).
data-dir: /var/lib/e2d/etcd
etcd-cache-dir: /var/cache/e2d
required-cluster-size: 3
peer-discovery: aws-autoscaling-group

# Stored in the service's own directory, so that e2d can renew them.
ca-cert: /var/lib/e2d/pki/ca.crt
ca-key: /var/lib/e2d/pki/ca.key
server-cert: /var/lib/e2d/pki/server.crt
server-key: /var/lib/e2d/pki/server.key
peer-cert: /var/lib/e2d/pki/peer.crt
peer-key: /var/lib/e2d/pki/peer.key
client-cert: /var/lib/e2d/pki/client.crt
client-key: /var/lib/e2d/pki/client.key

snapshot-backup-url: s3://BUCKET/e2d
snapshot-encryption: true

# For lifecycle hooks, and Prometheus on this machine.
http-addr: :7982
