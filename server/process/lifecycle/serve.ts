import type { StateMachine } from "../../state/apply/state-machine.ts";
import type { Config } from "../config/config.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { notifyReady } from "./notify-ready.ts";
import { observeEventLoopDelay } from "../../observability/metrics/event-loop-delay.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { dataRelease } from "../../member/data-dir/conversion/data-release.ts";
import { rejectForeignData } from "../../member/data-dir/safeguards/inspect-data.ts";
import { convertAtStart, needsConversion } from "./conversion/convert-at-start.ts";
import { followClusterVersion } from "./conversion/follow-cluster-version.ts";
import { upgradeNote } from "./conversion/upgrade-note.ts";
import { ClientHttp } from "../listeners/client-http.ts";
import { handleFailures } from "./fatal.ts";
import { openMemberProcess, prepareNode, serveClients } from "./member-process.ts";
import { nodeHttpSources } from "./node-services.ts";
import { RemovedError } from "./removed-error.ts";
import { startFields } from "./start-fields.ts";
import { resolveDataFolder, startMember } from "./start-member.ts";
import { onShutdownSignal } from "./signals.ts";
import { stopMember } from "./stop-member.ts";

/** Runs a member until the process receives a shutdown signal. */
export async function serve(config: Config, logger: Logger): Promise<void> {
  const failures = handleFailures(logger);
  const { onFatal } = failures;
  logger.info("starting an etcd-compatible server", startFields(config));
  try {
    // This check comes first, because --auto-tls writes its certificates into the data directory.
    const mustConvert = await needsConversion(config);
    if (!mustConvert) await rejectForeignData(nodeDisk, resolveDataFolder(config));
    const member = await openMemberProcess(config, logger, failures);
    const { clientPort, metrics, policy } = member;
    let stop = (): Promise<void> => stopMember(member, undefined, {});
    // A start can take long, and process 1 of a container ignores a signal for which it has no handler.
    onShutdownSignal((signal) => {
      logger.info("received signal; shutting down", { signal });
      return stop();
    });
    // A conversion comes last, so that a wrong flag or a port in use leaves the directory to etcd.
    if (mustConvert) await convertAtStart(config, logger);
    const onMemberExit = (error: unknown): void => {
      // The last audit line may record this member's own removal.
      if (policy && error instanceof RemovedError) void policy.audit.flush().then(() => onFatal(error), onFatal);
      else onFatal(error);
    };
    const onVersion = await followClusterVersion(resolveDataFolder(config), logger);
    const node = await startMember({ ...member, onVersion, onFatal: onMemberExit });
    stop = () => stopMember(member, node, { beforeNodeStop: () => onVersion(node.machine) });
    observeEventLoopDelay(metrics);
    const http = new ClientHttp({ ...member, sources: nodeHttpSources(node, metrics) });
    clientPort.startProbes(http.probes);
    await prepareNode(member, node);
    await node.published;
    if (node.impairment.isStopAnnounced) return;
    warnOfUpgrade(node.machine, config, logger);
    serveClients(member, node, http);
    notifyReady(logger);
  } catch (error) {
    onFatal(error);
  }
}

/** Says what the member's --compatibility will do to its cluster. */
function warnOfUpgrade(machine: StateMachine, { compatibility, keepsClusterVersion }: Config, logger: Logger): void {
  if (keepsClusterVersion) return;
  const release = dataRelease(machine);
  const note = release && machine.membership.members.length > 1 && upgradeNote(release, compatibility);
  if (note) logger.warn("this member's mode is newer than its cluster's version", { advice: note });
}
