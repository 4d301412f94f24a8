import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The longest files of each queue. If one started last, the run would wait for it alone. */
const slowest = [
  'docs/printed-lines',
  'lifecycle/version-walks',
  'simulation/corpus',
  'tls/whole-life',
  'linearizability/cluster-operations',
  'adoption/same-settings',
  'recovery/remedies',
  'recovery/damaged-data',
  'recovery/version-copy',
  'lifecycle/v2-entries',
  'lifecycle/unknown-release',
  'restore/download-trouble',
  'lifecycle/removal',
  'restore/former-disks',
  'restore/model',
  'recovery/rebuild',
  'lifecycle/size-faults',
  'adoption/bare-etcd',
  'unmanaged-restore/systemd',
  'kubernetes/control-plane',
  'restore/waiting',
  'recovery/refusals',
  'lifecycle/verdicts',
  'docs/site',
  'packaging/npm-package',
  'packaging/binary',
  'lifecycle/fallback',
  'lifecycle/full-database',
  'compatibility/stored-data',
  'client/membership',
  'offline/replay',
  'gossip/serf',
  'compatibility/responses',
  'client/endpoint',
  'lifecycle/lost-disk',
  'lifecycle/five-paths',
];

export default class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => {
      const index = slowest.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
      return index === -1 ? slowest.length : index;
    };
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
