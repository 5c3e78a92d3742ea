import type { Rule } from "./schema.ts";

/** Refuses an object whose name would not do for the objects that are named after it. */
export function nameRule(kind: string, maxLength: number, reason: string): Rule {
  const limit = String(maxLength);
  return {
    rule: `self.metadata.name.size() <= ${limit} && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
    message: `the name of an ${kind} must have at most ${limit} characters (lower-case letters, digits and '-') and start with a letter: ${reason}`,
  };
}
