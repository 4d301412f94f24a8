// The data that the server sends to the page. The page imports this file too, so it must contain
// only types and must not depend on Node.js or the DOM.

import type { RestorableRange } from '../../../machines/backup/planner/ranges.ts';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import type { CertificateReport } from '../../../machines/status-report.ts';

export type { RestorableRange };

/** A node's report, plus the cluster summary that `e2d status` would print for it. */
export interface PageReport extends InspectReport {
  /** The summary at the top of the page. */
  readonly glance: {
    readonly health: 'well' | 'degraded' | 'down' | 'restoring';
    readonly headline: string;
    readonly backup: BackupSummary;
    /** Null if unknown. */
    readonly certificates: readonly CertificateReport[] | null;
  };
}

export interface BackupSummary {
  readonly isConfigured: boolean;
  readonly verdict: string;
  readonly level: 'good' | 'neutral' | 'wait' | 'bad';
  readonly details: readonly string[];
  /** Null if there is no backup store or no cluster to read the ranges for. */
  readonly ranges: BackupRanges | null;
}

export type BackupRanges =
  | { readonly kind: 'loading' }
  | { readonly kind: 'failed'; readonly message: string }
  | {
      readonly kind: 'read';
      readonly ranges: readonly RestorableRange[];
      readonly readAtMs: number;
    };

/** An event of `/live`: a report that differs from the last one, or why there is no report. */
export type LiveEvent = ReportEvent | LiveErrorEvent;

export interface ReportEvent {
  readonly kind: 'report';
  readonly report: PageReport;
}

export interface LiveErrorEvent {
  readonly kind: 'trouble';
  readonly message: string;
  readonly remedy: string | null;
}

/** The fields of `/chart.json` that the page reads. */
export interface ChartDescription {
  /** The root state of each chart, the supervisor first. */
  readonly charts: readonly StateDescription[];
  readonly definitionHash: string;
  /** Steps use public states. This maps each one to the chart states that it stands for. */
  readonly statesByPublicId: Readonly<Record<string, readonly string[]>>;
  readonly pictures: readonly PictureDescription[];
  /** The text of each safety rule, by rule id. */
  readonly rules: Readonly<Record<string, string>>;
  /** The names of the files to show instead of a running node. File N is at `/recorded-N`. */
  readonly recordedFiles?: readonly string[];
}

export interface StateDescription {
  readonly id: string;
  readonly key: string;
  readonly description: string | null;
  readonly states: readonly StateDescription[];
}

export interface PictureDescription {
  readonly name: string;
  /** The id of the state that the picture shows. */
  readonly state: string;
  readonly description: string;
  /** It enlarges a part of another picture, so this one is shown only on request. */
  readonly isDetail: boolean;
}
