import { hash } from 'node:crypto';

const valueBytes = 1_800;
const apps = ['checkout', 'search', 'ingress', 'billing', 'metrics', 'catalog', 'gateway'];

/** A small Pod with its own names, IDs, addresses and times. The same index gives the same value. */
export function kubernetesValue(index: number): Buffer {
  const noise = hash('sha512', `${index}`) + hash('sha512', `-${index}`);
  let used = 0;
  const hex = (length: number) => {
    used += length;
    return noise.slice(used - length, used);
  };
  const byte = () => Number.parseInt(hex(2), 16);
  const uid = () => [8, 4, 4, 4, 12].map(hex).join('-');
  const [app, template] = [`${apps[index % apps.length]}-${byte()}`, hex(10)];
  const time = new Date(1.8e12 + index * 37_000).toISOString();
  const image = `registry.example.com/${app}:v1.${byte()}`;
  const condition = (type: string) =>
    `{"type":"${type}","status":"True","lastTransitionTime":"${time}"}`;
  const text =
    `{"kind":"Pod","apiVersion":"v1","metadata":{"name":"${app}-${template}-${hex(5)}",` +
    `"namespace":"team-${index % 47}","uid":"${uid()}","creationTimestamp":"${time}",` +
    `"labels":{"app.kubernetes.io/name":"${app}","pod-template-hash":"${template}"},` +
    `"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"${app}-${template}",` +
    `"uid":"${uid()}","controller":true,"blockOwnerDeletion":true}]},` +
    `"spec":{"containers":[{"name":"${app}","image":"${image}",` +
    `"resources":{"requests":{"cpu":"${byte()}m","memory":"${byte()}Mi"}},` +
    `"volumeMounts":[{"name":"kube-api-access-${hex(5)}","readOnly":true,` +
    '"mountPath":"/var/run/secrets/kubernetes.io/serviceaccount"}],' +
    '"terminationMessagePath":"/dev/termination-log","imagePullPolicy":"IfNotPresent"}],' +
    '"restartPolicy":"Always","terminationGracePeriodSeconds":30,"dnsPolicy":"ClusterFirst",' +
    `"nodeName":"ip-10-0-${byte()}-${byte()}.ec2.internal"},"status":{"phase":"Running",` +
    `"conditions":[${['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map(condition)}],` +
    `"podIP":"10.${byte()}.${byte()}.${byte()}","containerStatuses":[{"name":"${app}",` +
    `"ready":true,"image":"${image}","imageID":"sha256:${hex(64)}",` +
    `"containerID":"containerd://${hex(64)}"}],"qosClass":"Burstable"}}`;
  const value = Buffer.allocUnsafe(valueBytes);
  return value.fill(' ', value.write(text, 'latin1'));
}
