import { parsePolicy } from "../../../server/state/policy/parse-policy.ts";
import { PolicyError } from "../../../server/state/policy/policy-error.ts";
import type { EtcdClusterSpec } from "./etcd-cluster-spec.ts";

/** The most that a ConfigMap holds, and that a member reads. */
const MAX_FILE_BYTES = 1024 * 1024;

/** The policy file that has no entries. */
export const EMPTY_POLICY_FILE = "{}";

type PolicyFields = Pick<EtcdClusterSpec, "limits" | "audit">;

/** A policy file that a member accepts, or the first mistake in the spec. */
export type RenderedPolicy = { readonly text: string } | { readonly error: string };

/** Checks whether the spec has a limit or an audit rule. */
export function hasPolicy({ limits = [], audit }: PolicyFields): boolean {
  return limits.length > 0 || (audit?.rules ?? []).length > 0;
}

/** Renders `spec.limits` and `spec.audit` as the members' policy file, and validates it with the server's parser. */
export function renderPolicyFile(spec: PolicyFields): RenderedPolicy {
  if (!hasPolicy(spec)) return { text: EMPTY_POLICY_FILE };
  const policy = { limits: spec.limits, audit: spec.audit };
  const error = findMistake(policy);
  if (error !== undefined) return { error: `spec.${error.replaceAll(/\p{Cc}/gu, unicodeEscape)}` };
  const text = asciiJson(policy);
  if (text.length <= MAX_FILE_BYTES) return { text };
  const size = `spec.limits and spec.audit take ${String(text.length)} bytes, but a ConfigMap holds 1 MiB`;
  return { error: `${size}: shorten the prefixes, or combine entries with eachUnder` };
}

/** Checks whether a text has the form that `renderPolicyFile` produces, so that a member can start with it. */
export function isPolicyFile(text: string): boolean {
  try {
    const policy: unknown = JSON.parse(text);
    const rendered = renderPolicyFile(policy as PolicyFields);
    return "text" in rendered && rendered.text === text;
  } catch {
    return false;
  }
}

function findMistake(policy: unknown): string | undefined {
  try {
    parsePolicy(policy);
    return undefined;
  } catch (error) {
    if (error instanceof PolicyError) return error.message;
    throw error;
  }
}

/** A member reads the file as YAML, which allows fewer characters than JSON. */
function asciiJson(policy: unknown): string {
  return JSON.stringify(policy).replaceAll(/[^ -~]/g, unicodeEscape);
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
