import {
  IMPAIRMENTS,
  VERIFICATION_STATES,
  type FaultReport,
  type Finding,
  type Verification,
} from "../types/cluster/fault-report.ts";

/** Longer texts are cut off, so that the findings fit into the status and its messages. */
const MAX_TEXT_LENGTH = 256;

type Fields<T> = Readonly<Partial<Record<keyof T, unknown>>>;

/** Extracts the faults from a pod's identity. It ignores the fields that are malformed, or have an unknown value. */
export function parseFaultReport(identity: Fields<FaultReport>): FaultReport {
  const { damage, refusesToStart, diverged } = identity;
  const [, impairment] = Object.entries(IMPAIRMENTS).find(([cause]) => cause === identity.impairment) ?? [];
  const verification = parseVerification(identity.verification);
  return {
    ...(impairment && { impairment }),
    ...(Array.isArray(damage) && { damage: damage.flatMap((finding) => parseFinding(finding) ?? []) }),
    ...(refusesToStart === true && { refusesToStart }),
    ...(verification && { verification }),
    ...(diverged === true && { diverged }),
  };
}

function parseFinding(value: unknown): Finding | undefined {
  const { file, reason, key, revision } = (value ?? {}) as Fields<Finding>;
  if (typeof file !== "string" || typeof reason !== "string") return undefined;
  return {
    file: shortened(file),
    reason: shortened(reason),
    ...(typeof key === "string" && { key: shortened(key) }),
    ...(Number.isSafeInteger(revision) && { revision: Number(revision) }),
  };
}

function parseVerification(value: unknown): Verification | undefined {
  const { request, state: reportedState, error } = (value ?? {}) as Fields<Verification>;
  const state = VERIFICATION_STATES.find((known) => known === reportedState);
  if (typeof request !== "string" || state === undefined) return undefined;
  return { request, state, ...(typeof error === "string" && { error: shortened(error) }) };
}

function shortened(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}...` : text;
}
