import type { Rule } from "./schema.ts";

/**
 * Returns a rule that limits the length and the characters of an object's name, so that the names derived from it are
 * valid.
 */
export function nameRule(kind: string, maxLength: number, reason: string): Rule {
  const limit = String(maxLength);
  return {
    rule: `self.metadata.name.size() <= ${limit} && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
    message: `the name of an ${kind} must have at most ${limit} characters (lower-case letters, digits and '-') and start with a letter: ${reason}`,
  };
}
