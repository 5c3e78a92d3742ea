/*
 * Early commit and linearizable reads in a cluster of three voters. The names are those of server/consensus/raft.
 *
 * Rules
 * - An entry is committed only while the disks of a quorum hold it and its term.
 * - No two different entries are committed at one index, and every new leader has all committed entries.
 * - A read index covers every entry that any member had committed when the read began.
 *
 * Faults
 * - Every step may be delayed forever, so messages may be late or lost, and disks may stall.
 * - A member may lose power at any time. A torn write may then store entries without the term.
 *
 * Limits
 * - There are at most MAX_TERM terms and MAX_INDEX entries, including the empty entry of each later leader.
 * - An election is one step of a candidate and a voter. It always starts the highest term so far.
 * - An append copies one entry from a leader that is still running.
 * - A follower learns of a commit only by an early commit. Commit messages are plain Raft, and are left out.
 * - There are no membership changes and no snapshots, and announcements are never suspended.
 *
 * Each BUG_ switch plants a bug that the search must find.
 */

#ifndef MAX_TERM
#define MAX_TERM 3
#endif
#ifndef MAX_INDEX
#define MAX_INDEX 2
#endif
#define VOTERS 3

#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))

/* An entry is identified by its index and term. Index 0, and every index after the last, has term 0. */
typedef Log {
  byte lastIndex;
  byte term[MAX_INDEX + 1]
}

typedef Member {
  byte term;
  Log log;
  byte diskTerm;
  Log disk;
  byte announced;
  byte syncedInTerm;
  bool isLeader;
  /* Only on a leader: its commit index, and the acknowledgments that have been sent to it. */
  byte committed;
  byte match[VOTERS]
}

Member members[VOTERS];
byte highestTerm = 1;
/* The highest announcement of each term, and its sender. It can arrive after the sender has crashed. */
byte sentAnnouncement[MAX_TERM + 1];
byte announcer[MAX_TERM + 1];
/* Everything that any member has ever committed. Only the assertions read it. */
Log history;

hidden byte i, position;

#define self members[id]
#define lastTerm(member) member.log.term[member.log.lastIndex]

/* ---- The rules ---- */

#define holds(m, n) (members[m].disk.term[n] == self.term && members[m].diskTerm >= self.term)

inline commitTo(n) {
  assert(holds(0, n) + holds(1, n) + holds(2, n) >= 2);
  for (i : 1 .. n) {
    assert(i > history.lastIndex || history.term[i] == self.log.term[i]);
    history.term[i] = self.log.term[i]
  }
  history.lastIndex = max(history.lastIndex, n)
}

inline assertLeaderCompleteness() {
  for (i : 1 .. history.lastIndex) {
    assert(self.log.term[i] == history.term[i])
  }
}

/* ---- Terms and disks ---- */

inline copyLog(source, target) {
  for (i : 1 .. MAX_INDEX) {
    target.term[i] = source.term[i]
  }
  target.lastIndex = source.lastIndex
}

inline stopLeading(member) {
  for (i : 0 .. VOTERS - 1) {
    member.match[i] = 0
  }
  member.committed = 0;
  member.isLeader = false
}

/* `reset` in roles.ts. */
inline enterTerm(member, newTerm) {
  stopLeading(member);
#ifndef BUG_KEEP_ANNOUNCED
  member.announced = 0;
#endif
#ifndef BUG_KEEP_SYNCED_IN_TERM
  member.syncedInTerm = 0;
#endif
  member.term = newTerm
}

inline writeDisk(member) {
  copyLog(member.log, member.disk);
  member.diskTerm = member.term
}

/* A write completes. `recordSync` notes it, and the acknowledgment leaves for the leader of this term. */
inline sync() {
  writeDisk(self);
  if
  :: lastTerm(self) == self.term ->
    self.syncedInTerm = max(self.syncedInTerm, self.log.lastIndex);
    for (i : 0 .. VOTERS - 1) {
      if
      :: members[i].isLeader && members[i].term == self.term -> members[i].match[id] = self.log.lastIndex
      :: else
      fi
    }
  :: else
  fi;
  skip
}

inline restart() {
  enterTerm(self, self.diskTerm);
  self.announced = 0;
  self.syncedInTerm = 0;
  copyLog(self.disk, self.log)
}

/* ---- Elections and replication ---- */

#define isUpToDate(voter) \
  (lastTerm(self) > lastTerm(voter) || (lastTerm(self) == lastTerm(voter) && self.log.lastIndex >= voter.log.lastIndex))

#define hasSpace (self.log.lastIndex < MAX_INDEX)

inline appendAsLeader() {
  self.log.lastIndex++;
  self.log.term[self.log.lastIndex] = self.term
}

/* Both votes count only once they are synced. */
inline winElection(voter) {
  highestTerm++;
  enterTerm(self, highestTerm);
  enterTerm(voter, highestTerm);
  writeDisk(self);
  writeDisk(voter);
  assertLeaderCompleteness();
  self.isLeader = true;
  if
  :: hasSpace -> appendAsLeader()
  :: else
  fi
}

#define lacksEntriesOf(leader) \
  (leader.isLeader && leader.term == self.term && self.log.term[leader.log.lastIndex] != lastTerm(leader))

/* Takes the first entry that this log lacks. It replaces a conflicting entry and all later ones. */
inline handleAppend(leader) {
  position = 1;
  do
  :: self.log.term[position] == leader.log.term[position] -> position++
  :: else -> break
  od;
  for (i : position .. MAX_INDEX) {
    self.log.term[i] = 0
  }
  self.log.term[position] = leader.log.term[position];
  self.log.lastIndex = position
}

/* `ProgressTracker.committedIndex`: the median of the three acknowledgments. */
#define committedIndex max(min(self.match[0], self.match[1]), min(max(self.match[0], self.match[1]), self.match[2]))

/* ---- Early commit (early-commit.ts) ---- */

#ifdef BUG_ANNOUNCE_BEFORE_SYNC
#define announceableIndex self.log.lastIndex
#else
#define announceableIndex self.syncedInTerm
#endif

#if defined(BUG_COMMIT_BEFORE_OWN_SYNC)
#define ownIndex self.log.lastIndex
#elif defined(BUG_COUNT_RECOVERED_ENTRIES)
#define ownIndex (self.disk.term[self.log.lastIndex] == lastTerm(self) -> self.log.lastIndex : 0)
#else
#define ownIndex self.syncedInTerm
#endif

#define earlyIndex min(self.announced, ownIndex)

/* ---- Reads (read-index.ts) ---- */

#ifdef BUG_READ_IGNORES_ANNOUNCED
#define possibleCommit self.committed
#else
#define possibleCommit max(self.committed, self.announced)
#endif

#ifdef BUG_READ_BEFORE_FIRST_COMMIT
#define hasCommittedInTerm true
#else
#define hasCommittedInTerm (self.log.term[self.committed] == self.term)
#endif

/*
 * A peer confirms a read by a heartbeat response, or by accepting the response to its own read. It must then be in the
 * leader's term. It can get there, if necessary by a restart, unless its disk has a later term.
 */
#ifdef BUG_READ_WITHOUT_QUORUM
#define mayConfirmRead(peer) true
#else
#define mayConfirmRead(peer) (peer.diskTerm <= self.term)
#endif

/* ---- The steps ---- */

#define left members[(id + 1) % VOTERS]
#define right members[(id + 2) % VOTERS]

proctype Run(byte id) {
end:
  do
  :: d_step { highestTerm < MAX_TERM && isUpToDate(left) -> winElection(left) }
  :: d_step { highestTerm < MAX_TERM && isUpToDate(right) -> winElection(right) }
  :: d_step { left.term > self.term -> enterTerm(self, left.term) }
  :: d_step { right.term > self.term -> enterTerm(self, right.term) }

  :: d_step { self.isLeader && hasSpace -> appendAsLeader() }
  :: d_step { lacksEntriesOf(left) -> handleAppend(left) }
  :: d_step { lacksEntriesOf(right) -> handleAppend(right) }
  :: d_step { sync() }

  /* A power failure, and one that tears a write. */
  :: d_step { restart() }
  :: d_step { copyLog(self.log, self.disk); restart() }

  /* commitByQuorum */
  :: d_step {
    self.isLeader && committedIndex > self.committed && self.log.term[committedIndex] == self.term ->
    self.committed = committedIndex;
    commitTo(self.committed)
  }

  /* sendAnnouncements */
  :: d_step {
    self.isLeader && announceableIndex > self.announced ->
    self.announced = announceableIndex;
    sentAnnouncement[self.term] = self.announced;
    announcer[self.term] = id
  }

  /* handleAnnouncement. It also takes the announcements that a later one has overtaken. */
  :: d_step { announcer[self.term] != id && self.announced < sentAnnouncement[self.term] -> self.announced++ }

  /* commitAnnounced */
  :: d_step { !self.isLeader && self.log.term[earlyIndex] == self.term -> position = earlyIndex; commitTo(position) }

  /* confirmRead. The worst case is a read that begins just as the leader chooses its index. */
  :: d_step {
    self.isLeader && hasCommittedInTerm && (mayConfirmRead(left) || mayConfirmRead(right)) ->
    assert(possibleCommit >= history.lastIndex)
  }
  od
}

/* Member 0 leads term 1. */
init {
  atomic {
    for (i : 0 .. VOTERS - 1) {
      members[i].term = 1;
      members[i].diskTerm = 1
    }
    members[0].isLeader = true;
    run Run(0);
    run Run(1);
    run Run(2)
  }
}
