/** The maximum fraction of the open-file limit that the store (LevelDB) uses. */
const STORE_FRACTION = 1 / 5;
/**
 * The number of file descriptors that are reserved for the WAL, the listeners, Node itself and outgoing connections to
 * peers. etcd reserves the same number for itself and its store.
 */
const RESERVED_DESCRIPTORS = 80;
/** The file descriptors of an I/O thread's event loop. */
const IO_THREAD_DESCRIPTORS = 5;
/** The fraction of the open-file limit for incoming connections on the peer port. */
const PEER_FRACTION = 1 / 10;
const MAX_PEER_CONNECTIONS = 1024;
/** The minimum value of each connection limit. With fewer connections, the server would be unusable. */
const MIN_CONNECTIONS = 16;

/**
 * The limits on concurrent connections. They keep connections from using up the file descriptors that the WAL and the
 * store need.
 */
export interface MaxConnections {
  readonly clientConnections: number;
  readonly peerConnections: number;
}

/** Derives the connection limits from the process's open-file limit. */
export function computeMaxConnections(openFilesMax: number, ioThreads = 0): MaxConnections {
  const peerBudget = Math.floor(openFilesMax * PEER_FRACTION);
  const peerConnections = Math.min(Math.max(peerBudget, MIN_CONNECTIONS), MAX_PEER_CONNECTIONS);
  const reserved = RESERVED_DESCRIPTORS + ioThreads * IO_THREAD_DESCRIPTORS;
  const remaining = openFilesMax - Math.ceil(openFilesMax * STORE_FRACTION) - reserved - peerConnections;
  return { clientConnections: Math.max(remaining, MIN_CONNECTIONS), peerConnections };
}
