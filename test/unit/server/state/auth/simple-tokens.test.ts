import { expect, test } from "vitest";
import { simpleToken, SimpleTokens, tokenIndex, tokenPrefix } from "#/server/state/auth/simple-tokens.ts";

const TTL_MS = 300_000;
const owner = (username: string) => ({ username, passwordHash: undefined });

test("each use of a token renews its TTL", () => {
  const tokens = new SimpleTokens(TTL_MS);
  tokens.assign("t", owner("u"), 0);
  expect(tokens.use("t", TTL_MS)).toEqual(owner("u"));
  expect(tokens.use("t", 2 * TTL_MS)).toEqual(owner("u"));
  expect(tokens.use("t", 3 * TTL_MS + 1)).toBe(undefined);
  expect(tokens.use("t", 3 * TTL_MS)).toBe(undefined);
});

test("expired tokens are removed when a new token is assigned", () => {
  const tokens = new SimpleTokens(TTL_MS);
  tokens.assign("old", owner("u"), 0);
  tokens.assign("used", owner("u"), 1);
  tokens.use("used", TTL_MS);
  tokens.assign("new", owner("v"), TTL_MS + 1);
  expect(tokens.count).toBe(2);
  expect(tokens.use("used", TTL_MS + 1)).toEqual(owner("u"));
});

test("the tokens of one user, or all tokens, can be invalidated at once", () => {
  const tokens = new SimpleTokens(TTL_MS);
  for (const [token, user] of [
    ["a", "u"],
    ["b", "v"],
    ["c", "u"],
  ] as const)
    tokens.assign(token, owner(user), 0);
  tokens.dropUser("u");
  expect(["a", "b", "c"].map((token) => tokens.use(token, 0))).toEqual([undefined, owner("v"), undefined]);
  tokens.clear();
  expect(tokens.use("b", 0)).toBe(undefined);
});

test("the least recently used token is evicted when there are too many", () => {
  const tokens = new SimpleTokens(TTL_MS);
  for (let i = 0; i <= 100_000; i++) tokens.assign(String(i), owner("u"), 0);
  expect(tokens.count).toBe(100_000);
  expect(tokens.use("0", 0)).toBe(undefined);
  expect(tokens.use("1", 0)).toEqual(owner("u"));
});

test("a token consists of sixteen letters and the index of its log entry", () => {
  let randomCalls = 0;
  const prefix = tokenPrefix((bound) => randomCalls++ % bound);
  expect(simpleToken(prefix, 12)).toBe("abcdefghijklmnop.12");
  expect(tokenPrefix((bound) => bound - 1)).toBe("Z".repeat(16));
});

test.each([
  ["abcdefghijklmnop.12", 12],
  [".7", 7],
  ["abc", undefined],
  ["abc.", undefined],
  ["abc.x1", undefined],
  ["a.b.3", undefined],
  ["abc.-1", undefined],
  ["", undefined],
])("the index of token %j is %s", (token, index) => {
  expect(tokenIndex(token)).toBe(index);
});
