import { peerRequest } from "../../etcd/peer-request.ts";
import { podKind } from "../../kube/kinds.ts";
import { ARCHIVER_COMPONENT, hostUrl, LABELS, PORTS } from "../../types/names.ts";
import { forwardPorts } from "../members/port-forward.ts";
import { PluginError } from "../plugin-error.ts";
import type { Session } from "../session.ts";

const TIMEOUT_MS = 60_000;

/**
 * Returns the revision that a cluster had at a given time. Members do not record times, so it queries the archiver,
 * which is the pod that continuously backs up the cluster's changes.
 */
export async function revisionAt(session: Session, cluster: string, time: string): Promise<number> {
  const pods = await session.list(podKind, { [LABELS.cluster]: cluster, [LABELS.component]: ARCHIVER_COMPONENT });
  using forwards = await forwardPorts(session, pods, PORTS.metrics);
  const [forward] = forwards.open;
  if (!forward) {
    const cause = forwards.failures[0] ?? `${cluster} has no running archiver, which alone knows the time of a write`;
    throw new PluginError(`${cause}: pass a revision to --to`);
  }
  const url = `${hostUrl("127.0.0.1", forward.port)}/revision/${String(Date.parse(time))}`;
  const { text } = await peerRequest(url, { timeoutMs: TIMEOUT_MS }).catch((error: unknown) => {
    throw new PluginError(
      `the archiver does not respond (${(error as Error).message}): try again, or pass a revision to --to`,
    );
  });
  const { revision, message } = JSON.parse(text) as { readonly revision?: number; readonly message?: string };
  if (revision === undefined) throw new PluginError(message ?? text);
  return revision;
}
