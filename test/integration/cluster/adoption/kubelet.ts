import type { AdoptingMachine } from './adopting-machine.ts';

/** A fake kubelet that starts, restarts and stops static pods from their manifests. */
const kubelet = `#!/bin/bash
declare -A pids
cd /etc/kubernetes/manifests
while sleep 0.2; do
  for file in *.yaml; do
    [ -e "$file" ] || continue
    if [ -n "\${pids[$file]:-}" ] && kill -0 "\${pids[$file]}"; then continue; fi
    mapfile -t command < <(sed -n '/ command:/,/ image:/s/^    - //p' "$file")
    "\${command[@]}" &
    pids[$file]=$!
  done
  for file in "\${!pids[@]}"; do
    [ -e "$file" ] && continue
    kill "\${pids[$file]}" && wait "\${pids[$file]}"
    unset "pids[$file]"
  done
done
`;

export async function startKubelet(machine: AdoptingMachine): Promise<void> {
  await machine.run('cat > /usr/local/bin/kubelet', kubelet);
  await machine.run(`mkdir -p /etc/kubernetes/manifests; chmod +x /usr/local/bin/kubelet
    systemd-run --unit kubelet --property Restart=always /usr/local/bin/kubelet`);
}

/** A static pod manifest that the fake kubelet can run. */
export function staticPod(name: string, command: readonly string[]): string {
  return `apiVersion: v1
kind: Pod
metadata:
  labels:
    component: etcd
    tier: control-plane
  name: ${name}
  namespace: kube-system
spec:
  containers:
  - command:
${command.map((word) => `    - ${word}\n`).join('')}    image: registry.k8s.io/etcd:3.5.16-0
    name: etcd
  hostNetwork: true
`;
}

/**
 * Creates a CA and certificates. As with kubeadm and etcd-manager, each certificate is valid for
 * both server and client use.
 */
export function issueCertificates(
  directory: string,
  caName: string,
  hosts: Readonly<Record<string, string>>,
) {
  const files = Object.entries(hosts).map(
    ([name, host]) => `
    openssl req -new -newkey rsa:2048 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.csr
    openssl x509 -req -in ${name}.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -extfile <(
      echo extendedKeyUsage=serverAuth,clientAuth
      echo keyUsage=critical,digitalSignature,keyEncipherment
      echo subjectAltName=DNS:${name},DNS:localhost,IP:${host},IP:127.0.0.1) -out ${name}.crt`,
  );
  return `install -d ${directory}; cd ${directory}
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=${caName} -keyout ca.key \\
      -addext keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign -out ca.crt
    ${files.join('\n')}\n`;
}
