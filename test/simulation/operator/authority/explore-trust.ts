import { CERTIFICATE_LIFETIME_MS, DELIVERY_MS } from "../../../../operator/plan/tls/certificate-lifetime.ts";
import { accepts, events, firstWorld, later, leavesOf, writes, type Rules, type TrustWorld } from "./trust-world.ts";

/** More writes in a row than these never end. */
const MAX_WRITES = 20;

interface Visit {
  readonly world: TrustWorld;
  readonly story: string;
}

/**
 * Visits every state that so many events lead to, with the operator's writes in every order and at every place between them.
 * It begins with a new authority, and with one that is about to get a successor. `found` is the first violation and its story.
 */
export function exploreTrust(rules: Rules, maxEvents: number): { readonly states: number; readonly found?: string } {
  const seen = new Set<string>();
  let level: Visit[] = [0, 3280].map((days) => ({ world: firstWorld(days), story: `day ${String(days)}` }));
  for (let count = 0; count <= maxEvents; count++) {
    const next: Visit[] = [];
    for (const { world, story } of level) {
      const key = keyOf(world);
      if (seen.has(key)) continue;
      seen.add(key);
      const due = writes(rules, world);
      const violation =
        world.violation ?? (due.length === 0 ? futureFlaw(rules, world) : atRest(rules, world).violation);
      if (violation !== undefined) return { states: seen.size, found: `${violation}: ${story}` };
      for (const [what, after] of due) level.push({ world: after, story: `${story}, ${what}` });
      if (count === maxEvents) continue;
      for (const [what, after] of events(rules, world)) next.push({ world: after, story: `${story}, ${what}` });
    }
    level = next;
  }
  return { states: seen.size };
}

/** Left alone, the members get their host within minutes, and the change ends within three years. */
function futureFlaw(rules: Rules, from: TrustWorld): string | undefined {
  let world = atRest(rules, later(atRest(rules, from), DELIVERY_MS));
  if (world.needsHost) return "a host is never named";
  while (world.office && world.violation === undefined && world.nowMs < from.nowMs + 3 * CERTIFICATE_LIFETIME_MS) {
    const { office, nowMs } = world;
    if (!rules.caRotation(office, leavesOf(world), nowMs)) return undefined;
    const renewals = leavesOf(world).map((leaf) => rules.renewalMs(office, leaf, nowMs));
    const next = later(world, Math.ceil(Math.min(rules.caRenewalMs(office.current), ...renewals) - nowMs));
    if (leavesOf(next).some(({ endMs }) => endMs <= next.nowMs))
      return "a certificate expires under a running operator";
    world = atRest(rules, next);
  }
  return world.violation ?? "the change never ends";
}

/** The world when the operator has nothing more to write: then all Secrets are valid and accept each other. */
function atRest(rules: Rules, from: TrustWorld): TrustWorld {
  let world = from;
  for (let count = 0; count < MAX_WRITES; count++) {
    const [write] = writes(rules, world);
    if (!write) return isWell(world) ? world : { violation: "the cluster does not come back", ...world };
    world = write[1];
  }
  return { violation: "the writes never end", ...world };
}

function isWell({ secrets, nowMs }: TrustWorld): boolean {
  return secrets.every(
    (shown) => shown && shown.endMs > nowMs && secrets.every((each) => each && accepts(each, shown)),
  );
}

function keyOf({ secrets, stale, ...rest }: TrustWorld): string {
  return JSON.stringify([rest, secrets.map(textOf), [...new Set(stale.map(textOf))].toSorted()]);
}

function textOf(copy: TrustWorld["secrets"][number]): string {
  if (!copy) return "";
  const trusted = copy.trusted.map(({ id, endMs }) => `${id}@${String(endMs)}`).toSorted();
  return [copy.beginMs, copy.endMs, copy.untilMs, ...copy.issuers, ...trusted].join();
}
