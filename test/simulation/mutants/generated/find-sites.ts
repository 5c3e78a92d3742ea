import { createHash } from "node:crypto";
import * as ts from "typescript/ast";
import { parseSource } from "#/test/support/harness/parse-source.ts";
import { isLeftOut } from "./is-left-out.ts";

/** A range of a source file. */
export interface Span {
  readonly file: string;
  readonly start: number;
  readonly end: number;
}

/** One way to break a site. */
export interface Mutation {
  readonly kind: string;
  readonly replace: string;
}

/** A place whose execution is recorded: the body of a function, or code that can be mutated. */
export interface Site extends Span {
  /** It depends on the file and the text, so it survives changes elsewhere. */
  readonly id: string;
  readonly line: number;
  readonly text: string;
  readonly form: "block" | "statement" | "expression";
  readonly isFunction: boolean;
  readonly mutations: readonly Mutation[];
}

const { SyntaxKind } = ts;
const SHIFTED: ReadonlyMap<ts.SyntaxKind, string> = new Map([
  [SyntaxKind.LessThanToken, "<="],
  [SyntaxKind.LessThanEqualsToken, "<"],
  [SyntaxKind.GreaterThanToken, ">="],
  [SyntaxKind.GreaterThanEqualsToken, ">"],
]);
const EQUALITIES = new Set([SyntaxKind.EqualsEqualsEqualsToken, SyntaxKind.ExclamationEqualsEqualsToken]);
const CONNECTIVES = new Set([SyntaxKind.AmpersandAmpersandToken, SyntaxKind.BarBarToken]);

/** Returns the sites of a file, each before those that it contains. Code outside functions has none. */
export function findSites(file: string, source: string): readonly Site[] {
  using parsed = parseSource(file, source);
  const tree = parsed.sourceFile;
  const sites: Site[] = [];
  const occurrences = new Map<string, number>();
  const visit = (node: ts.Node, isInFunction: boolean, isInLeftOut: boolean): void => {
    const isFunction = node.parent !== undefined && ts.isFunctionLike(node.parent) && node.parent.body === node;
    const skips = isInLeftOut || isLeftOut(node);
    const mutations = (isInFunction || isFunction) && !skips ? mutationsOf(node) : [];
    if (isFunction || mutations.length > 0) {
      const [start, text] = [node.getStart(), node.getText()];
      // A function is known by its head, so that a change of its body keeps its ID.
      const key = isFunction ? source.slice(node.parent.getStart(), start) : text;
      occurrences.set(key, (occurrences.get(key) ?? 0) + 1);
      const id = shortHash(`${file} ${key} ${occurrences.get(key)}`);
      const line = tree.getLineAndCharacterOfPosition(start).line + 1;
      const form = ts.isBlock(node) ? "block" : ts.isStatement(node) ? "statement" : "expression";
      sites.push({ id, file, start, end: node.end, line, text, form, isFunction, mutations });
    }
    node.forEachChild((child) => visit(child, isInFunction || isFunction, skips));
  };
  visit(tree, false, false);
  return sites;
}

export function shortHash(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 10);
}

function mutationsOf(node: ts.Node): readonly Mutation[] {
  if (ts.isStatement(node)) {
    const kind = removalKind(node);
    return kind === undefined ? [] : [{ kind: `remove ${kind}`, replace: ";" }];
  }
  const mutations = [];
  const binary = ts.isBinaryExpression(node) ? node : undefined;
  const operator = binary?.operatorToken.kind;
  if (isCondition(node) || EQUALITIES.has(operator))
    mutations.push({ kind: "negate", replace: `!(${node.getText()})` });
  if (SHIFTED.has(operator)) {
    const replace = `${binary.left.getText()} ${SHIFTED.get(operator)} ${binary.right.getText()}`;
    mutations.push({ kind: "shift comparison", replace });
  }
  if (CONNECTIVES.has(operator)) {
    mutations.push({ kind: "drop right side", replace: `(${binary.left.getText()})` });
    mutations.push({ kind: "drop left side", replace: `(${binary.right.getText()})` });
  }
  if (isBooleanArgument(node))
    mutations.push({ kind: "flip argument", replace: String(node.kind === SyntaxKind.FalseKeyword) });
  if (ts.isAwaitExpression(node)) mutations.push({ kind: "remove await", replace: `(${node.expression.getText()})` });
  return mutations;
}

function removalKind(node: ts.Statement): string | undefined {
  if (ts.isThrowStatement(node)) return "throw";
  if (ts.isBreakOrContinueStatement(node) || (ts.isReturnStatement(node) && !node.expression)) return "statement";
  if (!ts.isExpressionStatement(node) || node.getText().startsWith("super(")) return undefined;
  const { expression } = node;
  const assigns = ts.isBinaryExpression(expression) || ts.isPostfixUnaryExpression(expression);
  return assigns ? "assignment" : "statement";
}

function isCondition(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isConditionalExpression(parent) || ts.isForStatement(parent)) return parent.condition === node;
  return (
    (ts.isIfStatement(parent) || ts.isWhileStatement(parent) || ts.isDoStatement(parent)) && parent.expression === node
  );
}

/** An option such as `{ sync: true }` counts too. */
function isBooleanArgument(node: ts.Node): boolean {
  if (node.kind !== SyntaxKind.TrueKeyword && node.kind !== SyntaxKind.FalseKeyword) return false;
  const argument = ts.isPropertyAssignment(node.parent) ? node.parent.parent : node;
  return ts.isCallOrNewExpression(argument.parent);
}
