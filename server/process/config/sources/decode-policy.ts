import * as yaml from "yaml";
import { messageOf } from "../../../lib/base/message-of.ts";
import { parsePolicy } from "../../../state/policy/parse-policy.ts";
import { PolicyError, type PolicyPath } from "../../../state/policy/policy-error.ts";
import type { Policy } from "../../../state/policy/policy.ts";
import { accepted, rejected, type Parsed } from "../parsed.ts";
import { fileText } from "./file-text.ts";
import { findLookAlike } from "./look-alike.ts";

/** An unquoted number whose dot may separate thousands, such as 1.000. In quotes, it is a quantity of Kubernetes. */
const AMBIGUOUS_NUMBER = /^[1-9]\d{0,2}\.\d{3}$/;

/** Decodes and validates a policy file in YAML or JSON. The reason for a rejection names the line. */
export function decodePolicy(bytes: Uint8Array): Parsed<Policy> {
  try {
    return parsePolicyText(fileText(bytes).replaceAll(/\r\n?/g, "\n"));
  } catch (error) {
    return rejected(messageOf(error));
  }
}

function parsePolicyText(text: string): Parsed<Policy> {
  const lineCounter = new yaml.LineCounter();
  const atLine = (offset: number, problem: string): Parsed<Policy> =>
    rejected(`line ${String(lineCounter.linePos(offset).line)}: ${problem}`);
  const documents = yaml.parseAllDocuments(text, { lineCounter, merge: true, prettyErrors: false, logLevel: "error" });
  const lookAlike = findLookAlike(text, documents, yaml);
  if (lookAlike) return atLine(lookAlike.offset, lookAlike.problem);
  for (const scalar of documents.flatMap(scalarsOf)) {
    const [start = 0, end = 0] = scalar.range ?? [];
    const source = text.slice(start, end);
    if (AMBIGUOUS_NUMBER.test(source))
      return atLine(start, `${source} is ambiguous: write ${source.replace(".", "")} or ${String(Number(source))}`);
  }
  const [syntaxError] = documents.flatMap(({ errors }) => errors);
  if (syntaxError) return atLine(syntaxError.pos[0], syntaxError.message);
  const [document, second] = documents.filter(({ contents }) => !yaml.isScalar(contents) || contents.value !== null);
  if (second) return atLine(second.range[0], 'the policy continues after "---": put it into one document');
  try {
    return accepted(parsePolicy(document?.toJS({ maxAliasCount: -1 })));
  } catch (error) {
    if (!(error instanceof PolicyError) || !document) throw error;
    return atLine(offsetOf(document, error.path), error.message);
  }
}

function scalarsOf(document: yaml.Document.Parsed): readonly yaml.Scalar[] {
  const scalars: yaml.Scalar[] = [];
  yaml.visit(document, { Scalar: (_, scalar) => void scalars.push(scalar) });
  return scalars;
}

/** Returns the position of a value in the text. A missing or inherited value has the position of its parent. */
function offsetOf(document: yaml.Document.Parsed, path: PolicyPath): number {
  const node: unknown = document.getIn(path, true);
  if (yaml.isNode(node) && node.range) return node.range[0];
  return path.length === 0 ? 0 : offsetOf(document, path.slice(0, -1));
}
