import * as ts from "typescript/ast";
import { parseSource } from "#/test/support/harness/parse-source.ts";

/** Words that the code must not use, each with the usual term. */
const USUAL_TERMS: readonly (readonly [pattern: string, term: string])[] = [
  ["whoever|somebody|anybody|everybody|nobody", "the actor's name, such as the client or the leader"],
  ["anew", "again"],
  ["dear(?:er|est)?", "expensive"],
  ["mend(?:s|ed|ing)?", "fix or repair"],
  ["(?:ask|tak)ers?", "caller or consumer"],
  ["standstill|(?:stands?|stood|standing) still", "pause or stall"],
  ["(?:in|to|takes?|took) office", "leadership"],
  ["founders?|founding|founded", "bootstrap or initial member"],
  ["latch(?:es|ed)?", "record"],
  ["tall(?:y|ies)", "counters or stats"],
  ["strangers?", "unmanaged member or unauthenticated client"],
  ["flaws?", "problem or error"],
  ["that there (?:is|are)(?! [a-z`])", "existing"],
];

const RULES = USUAL_TERMS.map(([pattern, term]) => ({ pattern: new RegExp(`\\b(?:${pattern})\\b`, "im"), term }));

/** Names that users see in a status or an event, and that therefore cannot change. */
const PUBLIC_NAMES = /\b(?:LatchCluster|LatchSeedStarted|NotFounded|ClusterFounded)\b/g;

/**
 * Finds the words of `USUAL_TERMS` in a file's name, comments, identifiers and test titles. Returns the findings in the
 * format `path:line: advice`.
 */
export function findDialect(path: string, text: string): string[] {
  const passages = rulesBrokenBy(text).length === 0 ? [] : passagesOf(path, text);
  return [[0, path] as const, ...passages].flatMap(([position, passage]) =>
    rulesBrokenBy(passage).map((advice) => `${path}:${text.slice(0, position).split("\n").length}: ${advice}`),
  );
}

function rulesBrokenBy(passage: string): string[] {
  const words = passage
    .replace(PUBLIC_NAMES, "")
    .replace(/([a-z\d])([A-Z])/g, "$1 $2")
    .replace(/[_"-]/g, " ");
  return RULES.flatMap(({ pattern, term }) => {
    const word = pattern.exec(words)?.[0];
    return word === undefined ? [] : [`instead of "${word}", use ${term}`];
  });
}

/** Returns the checked parts of a file with their positions. Strings are data, so only test titles are checked. */
function passagesOf(path: string, text: string): (readonly [number, string])[] {
  if (!/\.[cm]?[jt]s$/.test(path)) {
    return [...text.matchAll(/(?:#|\/\/) .*|\/\*[^]*?\*\//g)].map((match) => [match.index, withoutCodeSpans(match[0])]);
  }
  using parsed = parseSource(path, text);
  const file = parsed.sourceFile;
  const passages = new Map<number, string>();
  const visit = (node: ts.Node): void => {
    if (ts.isJSDoc(node)) return;
    const comments = [ts.getLeadingCommentRanges(text, node.pos), ts.getTrailingCommentRanges(text, node.end)];
    for (const { pos, end } of comments.flatMap((ranges) => ranges ?? []))
      passages.set(pos, withoutCodeSpans(text.slice(pos, end)));
    if (ts.isMemberName(node)) passages.set(node.getStart(file), node.text);
    const title = testTitle(node);
    if (title) passages.set(title.getStart(file), withoutCodeSpans(title.getText(file).slice(1, -1)));
    node.getChildren(file).forEach(visit);
  };
  visit(file);
  return [...passages].toSorted(([a], [b]) => a - b);
}

/** Removes the text in backticks, so that a comment can mention a public name, such as the name of a suite. */
function withoutCodeSpans(comment: string): string {
  return comment.replace(/`[^`]*`/g, "");
}

function testTitle(node: ts.Node): ts.Node | undefined {
  if (!ts.isCallExpression(node)) return undefined;
  let callee = node.expression;
  while (ts.isCallExpression(callee) || ts.isPropertyAccessExpression(callee)) callee = callee.expression;
  const [title] = node.arguments;
  const isTest = ts.isIdentifier(callee) && ["test", "it", "describe"].includes(callee.text);
  return isTest && title && (ts.isStringLiteral(title) || ts.isTemplateLiteral(title)) ? title : undefined;
}
