import * as ts from "typescript/ast";

const REPORTING_CALLEE =
  /^[^(]*(?:[lL]ogger|[mM]etrics)\??\.|\.(?:inc|dec|observe)$|^(?:assert\w*|warnOf\w+|unreachable)$/;

/**
 * Checks whether a node only logs, counts a metric, asserts or builds a message. Assertions are left out because they
 * never fail in correct code.
 */
export function isLeftOut(node: ts.Node): boolean {
  if (ts.isCallExpression(node)) return REPORTING_CALLEE.test(node.expression.getText());
  if (ts.isExpressionStatement(node)) return isLeftOut(node.expression);
  if (ts.isBlock(node)) return node.statements.length > 0 && node.statements.every(isLeftOut);
  if (ts.isIfStatement(node))
    return isLeftOut(node.thenStatement) && (node.elseStatement === undefined || isLeftOut(node.elseStatement));
  if (ts.isConditionalExpression(node))
    return [node.whenTrue, node.whenFalse].every(isText) && [node.whenTrue, node.whenFalse].some(isProse);
  return isProse(node);
}

function isText(node: ts.Node): boolean {
  return ts.isStringLiteralLikeNode(node) || ts.isTemplateExpression(node) || isProse(node);
}

/** Prose is text with a space, which a key or a path does not have. */
function isProse(node: ts.Node): boolean {
  if (ts.isBinaryExpression(node))
    return node.operatorToken.kind === ts.SyntaxKind.PlusToken && (isProse(node.left) || isProse(node.right));
  if (ts.isTemplateExpression(node))
    return [node.head, ...node.templateSpans.map(({ literal }) => literal)].some(({ text }) => text.includes(" "));
  return ts.isStringLiteralLikeNode(node) && node.text.includes(" ");
}
