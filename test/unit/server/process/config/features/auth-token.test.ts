import { describe, expect, test } from "vitest";
import { loadRefusal, loadValid, loadWarnings } from "../load.ts";

describe("--auth-token", () => {
  test.each([
    ["", { kind: "simple" }],
    ["--auth-token=simple", { kind: "simple" }],
    ["--auth-token=", { kind: "none" }],
    [
      "--auth-token=jwt,sign-method=RS256,priv-key=/k,pub-key=/p,ttl=1h30m",
      {
        kind: "jwt",
        signMethod: "RS256",
        privateKeyFile: "/k",
        publicKeyFile: "/p",
        ttlMs: 5_400_000,
        unknownOptions: [],
      },
    ],
    [
      "--auth-token=jwt,sign-method=HS256,priv-key=/k,pub-key=,other=x",
      { kind: "jwt", signMethod: "HS256", publicKeyFile: undefined, ttlMs: 300_000, unknownOptions: ["other"] },
    ],
  ])("parses %j", (line, authToken) => {
    expect(loadValid(line).authToken).toMatchObject(authToken);
  });

  test.each([
    ["other", 'unknown token type "other": use "simple" or "jwt"'],
    ["jwt,priv-key=/k", "jwt needs a sign-method, such as sign-method=RS256"],
    ["jwt,sign-method", '"sign-method" must have the form name=value'],
    ["jwt,sign-method=a=b", '"sign-method=a=b" must have the form name=value'],
    ["jwt,sign-method=a,sign-method=b", "sign-method is set twice"],
    ["jwt,sign-method=RS256,ttl=5", 'ttl must be a duration such as 5m, not "5"'],
  ])("%j is refused", (text, reason) => {
    const message = `--auth-token: auth: invalid auth options: ${reason}`;
    expect(loadRefusal(`--auth-token=${text}`)).toEqual({ exitCode: 1, message });
  });

  test("warns about an unknown JWT option", () => {
    const line = "--auth-token=jwt,sign-method=RS256,priv-key=/k,other=x";
    expect(loadWarnings(line)).toContain("unknown JWT options | other");
  });
});

describe("--bcrypt-cost", () => {
  test.each([
    ["4", 4],
    ["31", 31],
    ["3", 10],
    ["32", 10],
  ])("%s results in a cost of %i", (text, cost) => {
    expect(loadValid(`--bcrypt-cost=${text}`).bcryptCost).toBe(cost);
  });

  test("warns about a cost outside bcrypt's range", () => {
    const warning = "use default bcrypt cost instead of the invalid given cost | 99 | 10";
    expect(loadWarnings("--bcrypt-cost=99")).toContain(warning);
  });
});
