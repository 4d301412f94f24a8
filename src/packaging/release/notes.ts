import type { Plan } from './plan.ts';

/** What went into a release, apart from the commit. */
export interface Contents {
  readonly nodeVersion: string;
  readonly etcdVersion: string;
  readonly imageDigest: string;
}

const rehearsalWarning =
  '**This is a rehearsal, built from stand-ins for Node.js, etcd and the base image. ' +
  'Do not use it.**';

/** Returns the text of the release's page: its changes, and how to install it. */
export function releaseNotes(plan: Plan, contents: Contents): string {
  const { version, repository, downloads, image, chart, commit, changes } = plan;
  const sources = `${repository}/blob/v${version}`;
  const paragraphs = [
    ...(plan.standIns === null ? [] : [rehearsalWarning]),
    // The page is not in the repository, so the changelog's relative links would break there.
    changes.replaceAll(/\]\((?![a-z]+:)(#?)/g, (_, hash) =>
      hash ? `](${sources}/CHANGELOG.md#` : `](${sources}/`,
    ),
    '### Install',
    [
      '```sh',
      `curl -fsSL ${downloads}/install.sh | sh`,
      `helm install e2d ${chart} --version ${version}`,
      '```',
    ].join('\n'),
    `To back up a Kubernetes control plane, [install the chart](${sources}/docs/backup/` +
      `kubeadm-and-k3s.md) \`${chart}-backup\`.`,
    `The image is \`${image}:${version}\`, with the digest \`${contents.imageDigest}\`. ` +
      `It and the single binaries contain Node.js ${contents.nodeVersion} and etcd ` +
      `${contents.etcdVersion}. Everything was built from commit ${commit}.`,
    `[Install e2d](${sources}/docs/install.md) describes the other files, and how to verify them.`,
  ];
  return `${paragraphs.join('\n\n')}\n`;
}
