import type { StatusReport } from '../../../machines/status-report.ts';

/** The etcd states in which an active e2d would be starting etcd. */
const startingStates = ['launching', 'backingOff'];

/** Adjusts an observing e2d's report to say that it does not start a missing etcd. */
export function withEtcdNotStarted(report: StatusReport): StatusReport {
  if (!startingStates.includes(report.etcd.state)) return report;
  const next = 'nothing in observe mode. etcd is not running here, and e2d would have started it';
  return {
    ...report,
    etcd: { ...report.etcd, state: 'stopped' },
    waitingFor: null,
    next,
    nextAction: next,
  };
}
