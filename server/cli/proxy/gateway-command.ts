import { lookup } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { messageOf } from "../../lib/base/message-of.ts";
import { computeMaxConnections } from "../../process/config/features/max-connections.ts";
import { splitHostPort } from "../../process/config/values/server-url.ts";
import { cryptoRandom } from "../../lib/system/crypto-random.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { notifyReady } from "../../process/lifecycle/notify-ready.ts";
import { trustSystemCAs } from "../../security/x509/system-cas.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import { jsonLogger } from "../../observability/logs/json-logger.ts";
import { standardErrorLogger } from "../io/standard-log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Remote } from "../../api/proxy/tcp/remote-picker.ts";
import { MIN_SILENCE_TIMEOUT_MS } from "../../api/proxy/tcp/member-probe.ts";
import { discoverEndpoints, type DiscoveredEndpoint } from "../../api/proxy/tcp/srv-discovery.ts";
import { TcpGateway } from "../../api/proxy/tcp/tcp-gateway.ts";
import { handleFailures } from "../../process/lifecycle/fatal.ts";
import { followEndpointsFile, parseRemotes, readEndpointsFile } from "./gateway-endpoints.ts";
import { GATEWAY } from "./gateway-options.ts";
import type { FlagValues } from "./proxy-arguments.ts";
import { proxyMain, ProxyStartupError } from "../proxy-main.ts";
import { onShutdownSignal } from "../../process/lifecycle/signals.ts";

/** Runs `etcd gateway`, which forwards TCP connections to the members of a cluster. */
export async function gatewayMain(args: readonly string[]): Promise<void> {
  await proxyMain(GATEWAY, args, start);
}

async function start(flags: FlagValues): Promise<void> {
  const logger = standardErrorLogger((output) => jsonLogger(output, "info", "kvorum/gateway"));
  const { guard } = handleFailures(logger);
  logger.info("Running: ", { args: process.argv.slice(1) });
  const silenceTimeoutMs = parseSilenceTimeout(flags);
  const file = flags.optionalText("endpoints-file");
  const remotes = await initialRemotes(flags, logger);
  const listenAddress = parseListenAddress(flags.text("listen-addr"));
  // A gateway that follows the cluster must start while a member's pod, and with it the member's name, is missing.
  await refuseLoops(remotes, listenAddress, { mustResolve: silenceTimeoutMs === undefined && file === undefined });
  if (remotes.length === 0) throw new ProxyStartupError("no endpoints found", "stdout");
  const retryDelayMs = flags.number("retry-delay");
  const maxConnections = Math.floor(computeMaxConnections(openFilesMax()).clientConnections / 2);
  const gateway = new TcpGateway({
    guard,
    remotes,
    retryDelayMs,
    silenceTimeoutMs,
    maxConnections,
    logger,
    clock: nodeClock,
    random: cryptoRandom,
  });
  try {
    await gateway.listen({ host: listenAddress.host, port: listenAddress.port });
  } catch (error) {
    throw new ProxyStartupError(`listen tcp ${listenAddress.text}: ${messageOf(error)}`);
  }
  if (file !== undefined) {
    followEndpointsFile(file, { initial: remotes, clock: nodeClock, logger }, async (changed) => {
      await refuseLoops(changed, listenAddress, { mustResolve: false });
      await gateway.replaceRemotes(changed);
    });
  }
  onShutdownSignal(async () => {
    gateway.close();
  });
  notifyReady(logger);
}

function parseSilenceTimeout(flags: FlagValues): number | undefined {
  const timeoutMs = flags.number("silence-timeout");
  if (timeoutMs === 0) return undefined;
  if (timeoutMs >= MIN_SILENCE_TIMEOUT_MS) return timeoutMs;
  throw new ProxyStartupError(`--silence-timeout must be 0 or at least ${String(MIN_SILENCE_TIMEOUT_MS / 1000)}s`);
}

async function initialRemotes(flags: FlagValues, logger: Logger): Promise<readonly Remote[]> {
  const file = flags.optionalText("endpoints-file");
  if (file !== undefined) {
    if (flags.text("discovery-srv") !== "")
      throw new ProxyStartupError("--endpoints-file and --discovery-srv cannot be used together");
    return await readEndpointsFile(file);
  }
  const discovered = await discoverSrvEndpoints(flags, logger);
  if (discovered.length === 0) return parseRemotes(flags.list("endpoints"));
  return discovered.map(({ url: _url, ...remote }) => remote);
}

/**
 * Looks up the cluster's endpoints in DNS. Returns an empty list if --discovery-srv is not set. The gRPC proxy uses
 * this too.
 */
export async function discoverSrvEndpoints(
  flags: FlagValues,
  logger: Logger,
  caFlag = "trusted-ca-file",
): Promise<readonly DiscoveredEndpoint[]> {
  const domain = flags.text("discovery-srv");
  if (domain === "") return [];
  const caFile = flags.optionalText(caFlag);
  if (caFile === undefined) trustSystemCAs();
  try {
    return await discoverEndpoints({
      domain,
      serviceName: flags.text("discovery-srv-name"),
      isInsecure: flags.isEnabled("insecure-discovery"),
      ca: caFile === undefined ? undefined : readFileSync(caFile),
      logger,
    });
  } catch (error) {
    throw new ProxyStartupError(messageOf(error));
  }
}

interface ListenAddress {
  readonly host: string;
  readonly port: number;
  readonly text: string;
}

function parseListenAddress(text: string): ListenAddress {
  const address = splitHostPort(text);
  if (!address) throw new ProxyStartupError(`failed to validate listen address: ${text}`, "stdout");
  return { ...address, text };
}

/** Rejects an endpoint that resolves to the gateway's own address, because connections to it would loop forever. */
async function refuseLoops(
  remotes: readonly Remote[],
  listenAddress: ListenAddress,
  { mustResolve }: { readonly mustResolve: boolean },
): Promise<void> {
  const listenIps = new Set(
    await resolveHost(listenAddress.host, `failed to resolve listen host: ${listenAddress.host}`),
  );
  for (const { host, port } of remotes) {
    if (!mustResolve && port !== listenAddress.port) continue;
    const resolving = resolveHost(host, `failed to resolve endpoint host: ${host}`);
    const addresses = await (mustResolve ? resolving : resolving.catch(() => []));
    const loopingAddress =
      port === listenAddress.port ? addresses.find((address) => listenIps.has(address)) : undefined;
    if (loopingAddress === undefined) continue;
    const route = `${host}:${String(port)}->${loopingAddress}:${String(port)}`;
    throw new ProxyStartupError(
      `SRV or endpoint (${route}) should not resolve to the gateway listen addr (${listenAddress.text})`,
      "stdout",
    );
  }
}

async function resolveHost(host: string, errorMessage: string): Promise<readonly string[]> {
  try {
    if (host === "") throw new Error("no host");
    return (await lookup(host, { all: true })).map(({ address }) => address);
  } catch {
    throw new ProxyStartupError(errorMessage, "stdout");
  }
}
