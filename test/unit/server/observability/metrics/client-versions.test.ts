import { expect, test } from "vitest";
import { ClientVersions } from "#/server/observability/metrics/client-versions.ts";

test("does not use an overly long version as a label", () => {
  const versions = new ClientVersions();
  for (const version of ["3.6", "3".repeat(1000)]) versions.onCall("unary", version);
  expect(versions.values.map(({ labels }) => labels["client_api_version"])).toEqual(["3.6", "other"]);
});
