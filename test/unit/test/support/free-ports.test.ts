import { expect, test } from "vitest";
import { freePorts } from "#/test/support/network/free-ports.ts";

test("concurrent callers get different ports", async () => {
  const ports = await Promise.all(Array.from({ length: 300 }, () => freePorts(2)));
  expect(new Set(ports.flat()).size).toBe(600);
});
