import { systemClock } from '../../base/clock/clock.ts';

/** After this time, the proxy gets another try. */
const preferForMs = 5 * 60_000;
const warnForMs = 3 * preferForMs;

interface DirectRoute {
  readonly atMs: number;
  readonly reason: string;
  isPreferred: boolean;
}

/** The servers that this process reached directly, although `HTTPS_PROXY` applies to them. */
const routes = new Map<string, DirectRoute>();

/** `reason` says what went wrong through the proxy. */
export function noteDirectRoute(address: string, reason: string): void {
  routes.set(address, { atMs: systemClock.nowMs(), reason, isPreferred: true });
}

/** Returns true if the direct route has worked before. */
export function noteDirectFailure(address: string): boolean {
  const route = routes.get(address);
  if (route !== undefined) route.isPreferred = false;
  return route !== undefined;
}

export function prefersDirectRoute(address: string): boolean {
  const route = routes.get(address);
  return route?.isPreferred === true && systemClock.nowMs() - route.atMs < preferForMs;
}

export function directRouteWarnings(): readonly string[] {
  return [...routes]
    .filter(([, { atMs }]) => systemClock.nowMs() - atMs < warnForMs)
    .map(
      ([address, { reason }]) =>
        `e2d connected to ${address} directly, because a request through HTTPS_PROXY failed ` +
        `(${reason}). Check the proxy, or add that host to NO_PROXY`,
    );
}
