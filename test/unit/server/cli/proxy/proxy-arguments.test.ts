import { expect, test } from "vitest";
import { GATEWAY } from "#/server/cli/proxy/gateway-options.ts";
import { GRPC_PROXY } from "#/server/cli/proxy/grpc-proxy-options.ts";
import { parseProxyArguments, type FlagValues } from "#/server/cli/proxy/proxy-arguments.ts";

function parseFlags(...args: string[]): FlagValues {
  const parsed = parseProxyArguments(GATEWAY, args);
  if (parsed.kind !== "run") throw new Error(JSON.stringify(parsed));
  return parsed.flags;
}

test("accepts flags before and after start, as --flag value or --flag=value", () => {
  const flags = parseFlags(
    "--endpoints=a:1,b:2",
    "--retry-delay",
    "3s",
    "start",
    "--insecure-discovery",
    "--endpoints",
    "c:3",
  );
  expect(flags.list("endpoints")).toEqual(["a:1", "b:2", "c:3"]);
  expect(flags.number("retry-delay")).toBe(3000);
  expect(flags.isEnabled("insecure-discovery")).toBe(true);
  expect(flags.text("listen-addr")).toBe("127.0.0.1:23790");
});

test("uses etcd's defaults for flags that are not set", () => {
  const flags = parseFlags("start");
  expect([flags.list("endpoints"), flags.number("retry-delay"), flags.optionalText("discovery-srv")]).toEqual([
    ["127.0.0.1:2379"],
    60_000,
    undefined,
  ]);
});

test.each([
  [["start", "--foo"], "unknown flag: --foo"],
  [["start", "-x"], "unknown shorthand flag: 'x' in -x"],
  [["start", "--retry-delay"], "flag needs an argument: --retry-delay"],
  [["start", "--retry-delay=x"], 'invalid argument "x" for "--retry-delay" flag: parse error'],
])("%j is refused: %s", (args, message) => {
  expect(parseProxyArguments(GATEWAY, args)).toMatchObject({ kind: "refused", message });
});

test.each([[[]], [["--help"]], [["stop"]], [["--endpoints=a:1"]]])(
  "%j shows the help that lists the commands",
  (args) => {
    const parsed = parseProxyArguments(GRPC_PROXY, args);
    expect(parsed).toMatchObject({ kind: "help" });
    expect(parsed.kind === "help" && parsed.text).toContain("etcd grpc-proxy [command]");
  },
);
