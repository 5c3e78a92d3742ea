import type { Rule } from "./schema.ts";

/** Returns a rule that rejects an object whose name would be invalid for the objects that are named after it. */
export function nameRule(kind: string, maxLength: number, reason: string): Rule {
  const limit = String(maxLength);
  return {
    rule: `self.metadata.name.size() <= ${limit} && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
    message: `the name of an ${kind} must have at most ${limit} characters (lower-case letters, digits and '-') and start with a letter: ${reason}`,
  };
}
