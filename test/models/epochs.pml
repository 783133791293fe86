/*
 * The commit of epochs and its recovery; see docs/inside/scaling.md.
 *
 * A partition is a replicated state machine, so each step on it is atomic and durable. Each has one key, which all calls write.
 * Nothing forces a step to happen, so a message can be late or lost, and any node can stop at any point. LOCK and COMMIT arrive at most
 * once. All other requests may be repeated.
 *
 * Call A uses partitions 1 and 2, and call B partitions 0 and 1. They come from different nodes, and are both in epoch 0. A node that
 * learns that its call has had no effect submits it to another sequencer, which puts it into epoch 1. Partition 0 is the primary of both.
 *
 * Each name that begins with WITHOUT_ removes one rule. `make models` runs these:
 *
 * check: passes
 * check: fails with WITHOUT_ALL_VOTES
 * check: fails with WITHOUT_RECEIPTS
 * check: fails with WITHOUT_FENCING
 * check: fails with WITHOUT_FINAL_OUTCOMES
 * check: fails with WITHOUT_ABORT_RECORDS
 * check: fails with WITHOUT_WAITING_TO_FORGET
 */

#define PARTITIONS 3
#define EPOCHS     2
#define A          1
#define B          2
#define NOBODY     EPOCHS

#define CALLS_OF(p)     ((p) == 0 -> B : ((p) == 1 -> A | B : A))
#define PARTS_OF(calls) ((((calls) & A) != 0 -> 6 : 0) | (((calls) & B) != 0 -> 3 : 0))
#define BIT(p)          (1 << (p))

mtype = { Nothing, Committed, Aborted, Pending, Executed, Refused };

/* What the primary stores. A submission is a call in an epoch. */
mtype record[EPOCHS] = Nothing;
byte  recorded[EPOCHS]; /* the calls that a commit record has the commands of */
byte  receipts[EPOCHS]; /* the submissions that have a receipt */
byte  settled[EPOCHS];  /* and those that have an abort record */

/* What each partition stores. */
byte holder[PARTITIONS] = NOBODY;
byte executed[PARTITIONS];

/* What each sequencer knows. */
byte  submitted[EPOCHS]; /* the calls that have been sent to it */
byte  calls[EPOCHS];     /* those in its epoch */
byte  asked[EPOCHS];     /* the partitions that have received LOCK */
byte  votes[EPOCHS];     /* those that have granted it */
byte  decision[EPOCHS];
bool  isDecided[EPOCHS];
bool  isSent[EPOCHS];    /* COMMIT has arrived */
mtype outcome[EPOCHS] = Pending;
byte  finished[EPOCHS];

/* What the calls' nodes know about each submission. */
byte succeeded[EPOCHS];
byte refused[EPOCHS];

bool isOver;

#define EXECUTED      (executed[0] | executed[1] | executed[2])
#define AWAITED(p)    (holder[p] == NOBODY -> 0 : decision[holder[p]])
#define IS_COVERED(p) ((EXECUTED & CALLS_OF(p) & ~(executed[p] | AWAITED(p))) == 0)

inline check() {
	/* Once a call is visible anywhere, each of its other keys is locked for it or has changed too. */
	assert(IS_COVERED(0) && IS_COVERED(1) && IS_COVERED(2))
}

/* The steps of a partition. */

inline finish(e, p, committed) {
	if
	:: holder[p] == e ->
		assert((executed[p] & committed & CALLS_OF(p)) == 0); /* at most once */
		executed[p] = executed[p] | (committed & CALLS_OF(p));
		holder[p] = NOBODY;
		check()
	:: else
	fi
}

#ifdef WITHOUT_FENCING
#define IS_FENCED(e) false
#else
#define IS_FENCED(e) ((settled[e] & decision[e]) != 0)
#endif

inline commit(e) {
	isSent[e] = true;
	if
	:: record[e] == Nothing && !IS_FENCED(e) ->
		record[e] = Committed;
		recorded[e] = decision[e];
#ifndef WITHOUT_RECEIPTS
		receipts[e] = decision[e];
#endif
		assert((decision[e] & B) == 0 || holder[0] == e);
		finish(e, 0, decision[e]);
		outcome[e] = Executed
	:: else -> outcome[e] = Refused
	fi
}

inline settle(e) {
#ifndef WITHOUT_ABORT_RECORDS
	record[e] = (record[e] == Nothing -> Aborted : record[e])
#else
	skip
#endif
}

inline pick(p) {
	if
	:: p = 0
	:: p = 1
	:: p = 2
	fi
}

#ifdef WITHOUT_ALL_VOTES
#define HAS_VOTES(e, call) ((votes[e] & PARTS_OF(call)) != 0)
#else
#define HAS_VOTES(e, call) ((votes[e] & PARTS_OF(call)) == PARTS_OF(call))
#endif

#ifdef WITHOUT_WAITING_TO_FORGET
#define MAY_FORGET(e) true
#else
#define MAY_FORGET(e) ((finished[e] | BIT(0)) == (PARTS_OF(calls[e]) | BIT(0)))
#endif

proctype Sequencer(byte e) provided (!isOver) {
	byte p;
end:
	atomic { submitted[e] != 0 -> calls[e] = submitted[e] }
end_steps:
	do
	:: atomic {
		pick(p);
		if
		:: (PARTS_OF(calls[e]) & ~asked[e] & BIT(p)) != 0 -> /* it may arrive after the epoch has been given up */
			asked[e] = asked[e] | BIT(p);
			if
			:: holder[p] == NOBODY -> holder[p] = e; votes[e] = votes[e] | BIT(p)
			:: true /* the key is locked, or the partition is full */
			fi
		:: !isDecided[e] && asked[e] == PARTS_OF(calls[e]) ->
			isDecided[e] = true;
			decision[e] = calls[e] & ((HAS_VOTES(e, A) -> A : 0) | (HAS_VOTES(e, B) -> B : 0));
			outcome[e] = (decision[e] == 0 -> Refused : Pending)
		:: !isDecided[e] -> isDecided[e] = true; outcome[e] = Refused /* a vote is missing */
		:: decision[e] != 0 && !isSent[e] -> commit(e)
		:: outcome[e] == Refused -> finish(e, p, 0)
		:: outcome[e] == Executed && p != 0 && (PARTS_OF(calls[e]) & BIT(p)) != 0 ->
			finish(e, p, decision[e]);
			finished[e] = finished[e] | BIT(p)
		:: outcome[e] == Executed && record[e] == Committed && MAY_FORGET(e) -> record[e] = Nothing; recorded[e] = 0
		:: else
		fi;
		p = 0
	}
	od
}

/* The leaders of the partitions. An abort that one of them has heard of stays true, so it can release its lock at any later time. */
proctype Recovery() provided (!isOver) {
	byte e, p, aborted;
end:
	do
	:: atomic {
		if
		:: e = 0
		:: e = 1
		fi;
		pick(p);
		if
		:: holder[p] == e -> settle(e); aborted = aborted | (record[e] != Committed -> BIT(e) : 0)
		:: (aborted & BIT(e)) != 0 -> finish(e, p, 0)
		:: record[e] == Committed -> finish(e, p, recorded[e])
		:: else
		fi;
		e = 0;
		p = 0
	}
	od
}

#ifdef WITHOUT_FINAL_OUTCOMES
#define IS_OPEN(e, call) true
#else
#define IS_OPEN(e, call) (((succeeded[e] | refused[e]) & call) == 0)
#endif

inline learn(e, call, hasCommitted) {
	if
	:: IS_OPEN(e, call) && hasCommitted -> succeeded[e] = succeeded[e] | call
	:: IS_OPEN(e, call) && !(hasCommitted) -> refused[e] = refused[e] | call; submitted[1] = submitted[1] | call
	:: else
	fi
}

/* The node of a call. */
proctype Origin(byte call) provided (!isOver) {
	byte e;
end:
	do
	:: atomic {
		if
		:: e = 0
		:: (submitted[1] & call) != 0 -> e = 1
		fi;
		if
		:: (calls[e] & call) != 0 && outcome[e] != Pending -> /* the sequencer replies */
			learn(e, call, (outcome[e] == Executed && (decision[e] & call) != 0))
		:: true -> /* it asks the primary */
			settled[e] = settled[e] | (call & ~receipts[e]);
			learn(e, call, ((receipts[e] & call) != 0))
		:: (succeeded[e] & call) != 0 -> receipts[e] = receipts[e] & ~call
		fi;
		e = 0
	}
	od
}

/* From wherever the others have stopped, one recovery leaves no lock and no call half done, and agrees with what the nodes have learned. */
inline recoverAll() {
	for (e : 0 .. EPOCHS - 1) {
		for (p : 0 .. PARTITIONS - 1) {
			finish(e, p, recorded[e])
		}
	}
	assert(holder[0] == NOBODY && holder[1] == NOBODY && holder[2] == NOBODY);
	assert(executed[0] == (executed[1] & B) && executed[2] == (executed[1] & A));
	assert(((succeeded[0] | succeeded[1]) & ~executed[1]) == 0);
	assert((refused[0] & refused[1] & executed[1]) == 0)
}

init {
	byte e, p;
	atomic {
		submitted[0] = A | B;
		run Sequencer(0);
		run Sequencer(1);
		run Recovery();
		run Origin(A);
		run Origin(B)
	}
	d_step {
		recoverAll();
		isOver = true
	}
}
