import { CERTIFICATE_LIFETIME_MS, SECRET_DELIVERY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import {
  trustsCertificate,
  possibleEvents,
  initialWorld,
  advanceTime,
  existingSecrets,
  pendingWrites,
  type Rules,
  type TrustWorld,
} from "./trust-world.ts";

/** The limit on consecutive writes. A longer sequence counts as an endless loop. */
const MAX_WRITES = 20;

interface Visit {
  readonly world: TrustWorld;
  readonly trace: string;
}

/**
 * Visits every state that up to `maxEvents` events can lead to, with the operator's writes interleaved in every
 * possible order. The exploration has two start states: a new CA, and a CA that is about to be replaced. In the result,
 * `found` describes the first violation and the trace that leads to it.
 */
export function exploreTrust(rules: Rules, maxEvents: number): { readonly states: number; readonly found?: string } {
  const visited = new Set<string>();
  let frontier: Visit[] = [0, 3280].map((days) => ({ world: initialWorld(days), trace: `day ${String(days)}` }));
  for (let eventCount = 0; eventCount <= maxEvents; eventCount++) {
    const next: Visit[] = [];
    for (const { world, trace } of frontier) {
      const key = stateKey(world);
      if (visited.has(key)) continue;
      visited.add(key);
      const dueWrites = pendingWrites(rules, world);
      const violation =
        world.violation ??
        (dueWrites.length === 0 ? checkLiveness(rules, world) : applyDueWrites(rules, world).violation);
      if (violation !== undefined) return { states: visited.size, found: `${violation}: ${trace}` };
      for (const [label, after] of dueWrites) frontier.push({ world: after, trace: `${trace}, ${label}` });
      if (eventCount === maxEvents) continue;
      for (const [label, after] of possibleEvents(rules, world))
        next.push({ world: after, trace: `${trace}, ${label}` });
    }
    frontier = next;
  }
  return { states: visited.size };
}

/**
 * Checks that, without further events, the members' certificate gets its new host name within minutes and the CA
 * rotation completes within three years. Returns the violation, if any.
 */
function checkLiveness(rules: Rules, from: TrustWorld): string | undefined {
  let world = applyDueWrites(rules, advanceTime(applyDueWrites(rules, from), SECRET_DELIVERY_MS));
  if (world.needsHost) return "a host name is never added to the certificate";
  while (world.cas && world.violation === undefined && world.nowMs < from.nowMs + 3 * CERTIFICATE_LIFETIME_MS) {
    const { cas, nowMs } = world;
    if (!rules.caRotation(cas, existingSecrets(world), nowMs)) return undefined;
    const renewals = existingSecrets(world).map((leaf) => rules.renewalMs(cas, leaf, nowMs));
    const next = advanceTime(world, Math.ceil(Math.min(rules.caRenewalMs(cas.current), ...renewals) - nowMs));
    if (existingSecrets(next).some(({ endMs }) => endMs <= next.nowMs))
      return "a certificate expires under a running operator";
    world = applyDueWrites(rules, next);
  }
  return world.violation ?? "the change never ends";
}

/**
 * Applies the operator's writes until none is due. Records a violation unless all Secrets are then valid and trust each
 * other.
 */
function applyDueWrites(rules: Rules, from: TrustWorld): TrustWorld {
  let world = from;
  for (let count = 0; count < MAX_WRITES; count++) {
    const [write] = pendingWrites(rules, world);
    if (!write) return areSecretsValid(world) ? world : { violation: "the cluster does not come back", ...world };
    world = write[1];
  }
  return { violation: "the operator never stops writing", ...world };
}

function areSecretsValid({ secrets, nowMs }: TrustWorld): boolean {
  return secrets.every(
    (secret) =>
      secret && secret.endMs > nowMs && secrets.every((holder) => holder && trustsCertificate(holder, secret)),
  );
}

function stateKey({ secrets, stale, ...rest }: TrustWorld): string {
  return JSON.stringify([rest, secrets.map(secretKey), [...new Set(stale.map(secretKey))].toSorted()]);
}

function secretKey(copy: TrustWorld["secrets"][number]): string {
  if (!copy) return "";
  const trusted = copy.trusted.map(({ id, endMs }) => `${id}@${String(endMs)}`).toSorted();
  return [copy.beginMs, copy.endMs, copy.replacedMs, ...copy.issuers, ...trusted].join();
}
