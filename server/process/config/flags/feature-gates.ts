import { parseBool } from "../values/go-value.ts";
import type { OptionStatus } from "./option.ts";
import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";

interface GateDefinition {
  readonly default: boolean;
  readonly stage: "alpha" | "beta";
  /** Whether the gate has an effect. Defaults to "works". */
  readonly status?: OptionStatus;
  readonly help: string;
}

/** All feature gates: Kvorum's own, and etcd's in the order in which its help lists them. */
export const FEATURE_GATES = {
  ApplyBeforeSync: {
    default: true,
    stage: "beta",
    help: "A member applies entries that a quorum has stored before its own disk has. etcd does not have this gate.",
  },
  ClientRedirect: {
    default: true,
    stage: "beta",
    help: "A member that is cut off, stalled or stopping sends its clients to the others. etcd does not have this gate.",
  },
  CompactHashCheck: {
    default: false,
    stage: "alpha",
    help: "The leader periodically compares the members' compaction hashes.",
  },
  EarlyCommit: {
    default: true,
    stage: "beta",
    help: "With up to three voters, a write through a follower takes one round trip. etcd does not have this gate.",
  },
  FastElection: {
    default: true,
    stage: "beta",
    help: "Members hold an election at once when the leader's process has exited. etcd does not have this gate.",
  },
  FastLeaseKeepAlive: {
    default: true,
    stage: "beta",
    help: "The leader renews a known lease without waiting until its log is applied. Requires --compatibility=3.7.",
  },
  InitialCorruptCheck: {
    default: false,
    stage: "alpha",
    help: "A member compares its data with its peers' data before it serves clients.",
  },
  LeaseCheckpoint: {
    default: false,
    stage: "alpha",
    help: "The leader replicates the remaining TTLs of leases, so that a leader change does not reset them.",
  },
  LeaseCheckpointPersist: {
    default: false,
    stage: "alpha",
    help: "Lease checkpoints are stored on disk and survive a restart. Requires LeaseCheckpoint.",
  },
  PriorityRequest: {
    default: false,
    stage: "alpha",
    help: "A member accepts lease revocations even if it is far behind in applying its log. Requires --compatibility=3.7.",
  },
  SetMemberLocalAddr: {
    default: false,
    stage: "alpha",
    help: "A member connects to its peers from the first address that it advertises.",
  },
  StopGRPCServiceOnDefrag: {
    default: false,
    stage: "alpha",
    help: "A member reports that its gRPC service is unavailable while it defragments.",
  },
  TxnModeWriteWithSharedBuffer: {
    default: true,
    stage: "beta",
    status: "ignored",
    help: "How bbolt serves reads within a write transaction. Kvorum does not use bbolt.",
  },
} as const satisfies Record<string, GateDefinition>;

/** The name of one gate. */
export type FeatureGate = keyof typeof FEATURE_GATES;

/** Whether each gate is enabled. */
export type FeatureGates = Readonly<Record<FeatureGate, boolean>>;

/** The names of all gates. */
export const FEATURE_GATE_NAMES = Object.keys(FEATURE_GATES) as readonly FeatureGate[];

/** Returns whether the gate has an effect or is ignored. */
export function gateStatus(name: FeatureGate): OptionStatus {
  const definition: GateDefinition = FEATURE_GATES[name];
  return definition.status ?? "works";
}

/** The gate names that set all gates of a stage at once. */
export const STAGE_GATES = { AllAlpha: "alpha", AllBeta: "beta" } as const;

/**
 * Parses `Name=true,Other=false` and applies it to the defaults. A gate that is set by name overrides AllAlpha and
 * AllBeta.
 */
export function parseFeatureGates(text: string): Parsed<FeatureGates> {
  const explicitValues = new Map<string, boolean>();
  for (const part of text.split(",").filter((piece) => piece !== "")) {
    const [name = "", value] = part.split(/=(.*)/s, 2).map((piece) => piece.trim());
    if (value === undefined) return rejected(`missing bool value for ${name}`);
    const parsed = parseBool(value);
    if (!parsed.ok) {
      return rejected(
        `invalid value of ${name}=${value}, err: strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`,
      );
    }
    if (!Object.hasOwn(FEATURE_GATES, name) && !Object.hasOwn(STAGE_GATES, name))
      return rejected(`unrecognized feature gate: ${name}`);
    explicitValues.set(name, parsed.value);
  }
  return accepted(resolveGates(explicitValues));
}

function resolveGates(explicitValues: ReadonlyMap<string, boolean>): FeatureGates {
  const stageValues = { alpha: explicitValues.get("AllAlpha"), beta: explicitValues.get("AllBeta") };
  const entries = FEATURE_GATE_NAMES.map((name) => {
    const definition = FEATURE_GATES[name];
    return [name, explicitValues.get(name) ?? stageValues[definition.stage] ?? definition.default] as const;
  });
  return Object.freeze(Object.fromEntries(entries)) as FeatureGates;
}
