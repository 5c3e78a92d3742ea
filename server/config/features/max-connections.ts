/** LevelDB keeps files open up to this share of what the process may open. */
const STORE_FRACTION = 1 / 5;
/** The log, the listeners, Node's own, and the connections to peers (etcd reserves as many for itself and its store). */
const RESERVED_FILES = 80;
/** What others may take on the peer port. */
const PEER_FRACTION = 1 / 10;
const MAX_PEER_CONNECTIONS = 1024;
/** Below this nobody could be served at all. */
const MIN_CONNECTIONS = 16;

/** How many connections the ports take at a time, so that the log and the store can always open their files. */
export interface MaxConnections {
  readonly clientConnections: number;
  readonly peerConnections: number;
}

/** Divides the open files that a process may have. */
export function computeMaxConnections(openFilesMax: number): MaxConnections {
  const peerBudget = Math.floor(openFilesMax * PEER_FRACTION);
  const peerConnections = Math.min(Math.max(peerBudget, MIN_CONNECTIONS), MAX_PEER_CONNECTIONS);
  const remaining = openFilesMax - Math.ceil(openFilesMax * STORE_FRACTION) - RESERVED_FILES - peerConnections;
  return { clientConnections: Math.max(remaining, MIN_CONNECTIONS), peerConnections };
}
