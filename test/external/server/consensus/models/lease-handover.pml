/*
 * The handover of one lease from leader to leader, in discrete time. The names are those of Lessor, LeaseExpiry,
 * LeaseRequests, RenewalQueue, Leadership and LeaderConfirmation. server/state/lease/handover.ts has the two periods.
 *
 * Rule
 * - Unless a client revokes it, a lease lasts for its TTL from the moment when an acknowledged renewal was sent.
 *
 * Faults
 * - Time may pass between any two steps, so members may pause, and messages may be late or lost.
 * - A successor may be elected at any time, as after a transfer or a fast election. Its predecessor may never notice.
 *
 * Limits
 * - One step of time is half an election timeout. All clocks run at the same rate.
 * - MEMBERS members can lead, or believe that they do. The number of terms and the time are not limited.
 * - Raft is assumed to be correct. The log holds only the grant and the revocation for expiry.
 * - A renewal that is acknowledged more than a TTL after it was sent is ignored.
 * - One follower forwards renewals. Its batches are independent of each other, so one at a time is followed.
 * - There are no checkpoints, and no member is an etcd.
 *
 * Each BUG_ switch plants a bug that the search must find.
 */

#ifndef MEMBERS
#define MEMBERS 2
#endif
#define ELECTION_TIMEOUT 2
/* The lowest TTL that a member grants. */
#ifndef TTL
#define TTL 3
#endif

/* How long after the start of a successful confirmation a leader acknowledges renewals. */
#ifdef BUG_RENEW_UNTIL_STEP_DOWN
/* After a failed transfer, Raft lets a leader without a quorum stay for up to three election timeouts. */
#define RENEWAL_WINDOW (3 * ELECTION_TIMEOUT)
#else
#define RENEWAL_WINDOW (3 * ELECTION_TIMEOUT / 2)
#endif

/* The time that a new leader adds to every lease. */
#if defined(BUG_EXTEND_BY_ONE_TIMEOUT)
#define HANDOVER ELECTION_TIMEOUT
#elif !defined(HANDOVER)
#define HANDOVER (2 * ELECTION_TIMEOUT)
#endif

/* The indexes of the two entries. */
#define GRANT 1
#define REVOCATION 2

/*
 * Times are stored relative to the present, which keeps the number of states finite. A countdown stops at 0. An
 * event is forgotten once it is too old to matter, and then has the age NEVER.
 */
#define NEVER 255

#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))

/* A member's state in the term that it leads. */
typedef Leader {
  bool isLeader;
  byte lastIndex;
  byte applied;
  /* The index of the last entry from an earlier term. The first entry of its own term follows it. */
  byte inherited;
  bool hasCommittedInTerm;
  /* Whether a later leader has committed an entry. Nothing that this member appends can then commit. */
  bool isSuperseded;

  /* Lessor */
  bool isPrimary;
  byte expiresIn;
  byte extensionEndsIn;
  /* Whether `expired` has handed the lease out for revocation. */
  bool isRevoking;

  /* LeaderConfirmation: the ages of the confirmation in flight, and of the latest one that has succeeded. */
  byte pendingAge = NEVER;
  byte confirmedAge = NEVER
}

Leader members[MEMBERS];
/* The leader of the highest term. Only it can reach a quorum. */
byte latest;
byte committed;
/* The length of the longest log that can still win an election. */
byte longestLog;

/* The time for which the acknowledged renewals oblige the lease to last. */
byte promised;

/* RenewalQueue: the age of the youngest renewal in the batch that is in flight, and whether a leader has renewed it. */
byte batchAge = NEVER;
bool isBatchRenewed;

hidden byte i;

#define self members[id]
#define mayAppend (self.isLeader && !self.isSuperseded)
#define hasLease (self.applied == GRANT)

/* ---- The rule ---- */

/*
 * The age of the youngest renewal that arrived in the window. It promises the most if it was sent just then. The end of
 * the window is included, which covers the times between two steps.
 */
#define youngestRenewalAge max(0, self.confirmedAge - RENEWAL_WINDOW)

#define acknowledgeRenewal(sentAge) assert(committed < REVOCATION); promised = max(promised, TTL - (sentAge))

inline commitTo(index) {
  assert(index < REVOCATION || promised == 0);
  committed = index
}

/* ---- Leadership ---- */

inline stepDown() {
  self.isLeader = false;
  self.lastIndex = 0;
  self.applied = 0;
  self.inherited = 0;
  self.hasCommittedInTerm = false;
  self.isSuperseded = false;
  self.isPrimary = false;
  self.expiresIn = 0;
  self.extensionEndsIn = 0;
#ifndef BUG_REVOKE_IN_LATER_TERM
  self.isRevoking = false;
#endif
  self.pendingAge = NEVER;
  self.confirmedAge = NEVER
}

/* The new leader has every committed entry, and perhaps uncommitted ones of its predecessors. */
inline winElection(index) {
  latest = id;
  self.isLeader = true;
  self.inherited = index;
  self.lastIndex = index
}

inline append(index) {
  self.lastIndex = index;
  longestLog = max(longestLog, index)
}

/* Commits the first entry of this term, and with it the inherited ones. Other entries of earlier terms are lost. */
inline commitFirstEntry() {
  for (i : 0 .. MEMBERS - 1) {
    if
    :: i != id && members[i].isLeader ->
      members[i].isSuperseded = true;
      members[i].lastIndex = min(members[i].lastIndex, self.inherited)
    :: else
    fi
  }
  self.hasCommittedInTerm = true;
  longestLog = self.lastIndex;
  commitTo(self.inherited)
}

/* ---- Lessor ---- */

#define isConfirmedLeader (self.hasCommittedInTerm && self.applied >= self.inherited)

#ifdef BUG_PROMOTE_AT_ELECTION
#define mayPromote self.isLeader
#else
#define mayPromote isConfirmedLeader
#endif

inline promote() {
  self.isPrimary = true;
  self.extensionEndsIn = HANDOVER;
  self.expiresIn = (hasLease -> HANDOVER + TTL : 0)
}

inline applyEntry() {
  self.applied++;
  self.expiresIn = (self.isPrimary && hasLease -> TTL : 0)
}

#ifdef BUG_RENEW_WHILE_REVOKING
#define isExpired (self.expiresIn == 0)
#else
#define isExpired (self.expiresIn == 0 || self.isRevoking)
#endif

inline renew() {
#ifdef BUG_RENEWAL_ENDS_EXTENSION
  self.expiresIn = TTL
#else
  self.expiresIn = max(0, min(self.expiresIn - TTL, self.extensionEndsIn)) + TTL
#endif
}

#ifdef BUG_BATCH_IGNORES_WINDOW
#define mayRenewBatch true
#else
#define mayRenewBatch (youngestRenewalAge <= batchAge)
#endif

/* ---- The steps ---- */

/* A renewal promises the most if it was sent just before its batch left. The response may be late or lost. */
proctype Follower() {
end:
  do
  :: d_step { batchAge == NEVER -> batchAge = 0 }
#ifdef BUG_RIDE_ON_EARLIER_BATCH
  :: d_step { batchAge != NEVER -> batchAge = 0 }
#endif
  :: d_step { isBatchRenewed -> acknowledgeRenewal(batchAge); batchAge = NEVER; isBatchRenewed = false }
  od
}

proctype Member(byte id) {
end:
  do
  :: d_step { !self.isLeader -> winElection(committed) }
  :: d_step { !self.isLeader && longestLog > committed -> winElection(longestLog) }
  :: d_step { self.isLeader -> stepDown() }

  :: d_step { self.isLeader && latest == id && !self.hasCommittedInTerm -> commitFirstEntry() }
  :: d_step { self.hasCommittedInTerm && latest == id -> commitTo(self.lastIndex) }
  :: d_step { self.isLeader && self.applied < self.lastIndex && self.applied < committed -> applyEntry() }
  :: d_step { mayPromote && !self.isPrimary -> promote() }

  /* A confirmation succeeds only if it starts before a successor is elected. Its response may take any time. */
  :: d_step { self.hasCommittedInTerm && latest == id && self.pendingAge == NEVER -> self.pendingAge = 0 }
  :: d_step {
    self.pendingAge != NEVER ->
#ifdef BUG_WINDOW_STARTS_AT_RESPONSE
    self.confirmedAge = 0;
#else
    self.confirmedAge = self.pendingAge;
#endif
    self.pendingAge = NEVER
  }

  /* A client's grant. */
  :: d_step { mayAppend && self.lastIndex == 0 -> append(GRANT) }

  /* A renewal restarts the TTL even if it has to wait for a confirmation. */
  :: d_step { self.isPrimary && hasLease && !isExpired -> renew() }
  :: d_step {
    self.isPrimary && hasLease && !isExpired && youngestRenewalAge < TTL ->
    renew();
    acknowledgeRenewal(youngestRenewalAge)
  }

  /* A batch has arrived at some time since it left. It passes the same check as a client's renewal. */
  :: d_step {
    self.isPrimary && hasLease && !isExpired && batchAge != NEVER && mayRenewBatch ->
    renew();
    isBatchRenewed = true
  }

  /* Lessor.postpone, after a pause or an impairment. The bound only keeps the number of states finite. */
  :: d_step { self.isPrimary && hasLease && self.expiresIn < TTL -> self.expiresIn++ }

  /* Lessor.expired hands the lease out for revocation, and the proposal later leaves its queue. */
  :: d_step { self.isPrimary && hasLease && self.expiresIn == 0 -> self.isRevoking = true }
  :: d_step { mayAppend && self.isRevoking && self.lastIndex == GRANT -> append(REVOCATION) }
  od
}

inline countDown(time) {
  time = (time > 0 -> time - 1 : 0)
}

inline age(time) {
  time = (time + 1 < RENEWAL_WINDOW + TTL -> time + 1 : NEVER)
}

proctype Clock() {
  do
  :: d_step {
    for (i : 0 .. MEMBERS - 1) {
      countDown(members[i].expiresIn);
      countDown(members[i].extensionEndsIn);
      age(members[i].pendingAge);
      age(members[i].confirmedAge)
    }
    batchAge = (batchAge + 1 < TTL -> batchAge + 1 : NEVER);
    isBatchRenewed = isBatchRenewed && batchAge != NEVER;
    countDown(promised)
  }
  od
}

init {
  atomic {
    for (i : 0 .. MEMBERS - 1) {
      run Member(i)
    }
    run Follower();
    run Clock()
  }
}
