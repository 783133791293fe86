/*
 * The commit of epochs and its recovery; see docs/inside/scaling.md.
 *
 * A partition is a replicated state machine, so each step on it is atomic and durable. Each has one key, which all calls write.
 * Nothing forces a step to happen, so a message can be late or lost, and a sequencer or a recovery can stop at any point.
 * PREPARE arrives at most once. All other requests may be repeated.
 *
 * Epoch 0 has call A on partitions 0 and 1, and call B on partitions 1 and 2. Two nodes try to recover it. With RESEND, only one does,
 * but A's node has lost contact with the sequencer, and another sequencer has put A into epoch 1 too.
 *
 * Each name that begins with WITHOUT_ removes one rule. `make models` runs these:
 *
 * check: passes
 * check: passes with RESEND
 * check: fails with RESEND WITHOUT_DEDUPLICATION
 * check: fails with WITHOUT_SEALS
 * check: fails with WITHOUT_REFUSALS
 * check: fails with WITHOUT_ASKING_ALL
 * check: fails with WITHOUT_WAITING_TO_FORGET
 */

#define PARTITIONS 3
#define EPOCHS     2
#define A          1
#define B          2

#define CALLS_OF(p)      ((p) == 0 -> A : ((p) == 1 -> A | B : B))
#define PART(e, p)       (CALLS_OF(p) & ((e) == 0 -> A | B : A))
#define PARTICIPANTS(e)  ((e) == 0 -> 7 : 3)
#define BIT(p)           (1 << (p))

mtype = { Nothing, Prepared, Sealed, Decided, Refused };

typedef Record {
	mtype state = Nothing;
	byte  calls; /* Prepared and Sealed: the calls that hold the lock. Decided: the calls that have committed. */
}

typedef Epoch {
	Record at[PARTITIONS];
	byte   arrived;           /* the partitions that have received PREPARE */
	byte   votes[PARTITIONS]; /* the calls that they have accepted */
	bool   isDecided;
	byte   decision;          /* the calls that the sequencer commits */
	byte   finished;          /* the partitions that have confirmed its FINISH */
}

Epoch epoch[EPOCHS];
byte  executed[PARTITIONS];
bool  isOver;

#define IS_OPEN(e, p) (epoch[e].at[p].state == Prepared || epoch[e].at[p].state == Sealed)
#define HELD(e, p)    (IS_OPEN(e, p) -> epoch[e].at[p].calls : 0)
#define LOCKED(p)     (HELD(0, p) | HELD(1, p))
#define ACCEPTED(e)   ((epoch[e].votes[0] & epoch[e].votes[1] & A) | (epoch[e].votes[1] & epoch[e].votes[2] & B))
#define WRITERS(c)    ((((c) & A) != 0 -> 3 : 0) | (((c) & B) != 0 -> 6 : 0))
#define EXECUTED      (executed[0] | executed[1] | executed[2])

/* Once a call is visible anywhere, each of its other keys is locked for it or has changed too. */
#define IS_COVERED(p) ((EXECUTED & CALLS_OF(p) & ~(executed[p] | LOCKED(p))) == 0)

inline check() {
	assert(IS_COVERED(0) && IS_COVERED(1) && IS_COVERED(2));
	/* A sequencer reports a call as executed when all its partitions have finished. */
	assert((epoch[0].decision & A) == 0 || (epoch[0].finished & 3) != 3 || (executed[0] & executed[1] & A) != 0);
	assert((epoch[1].decision & A) == 0 || (epoch[1].finished & 3) != 3 || (executed[0] & executed[1] & A) != 0);
	assert((epoch[0].decision & B) == 0 || (epoch[0].finished & 6) != 6 || (executed[1] & executed[2] & B) != 0);
	/* It reports a call as not executed as soon as it has decided to skip it. That is final unless the call was sent twice. */
	assert(!epoch[0].isDecided || (epoch[0].decision & B) != 0 || (EXECUTED & B) == 0)
}

/* The steps of a partition. */

inline prepare(e, p) {
	epoch[e].arrived = epoch[e].arrived | BIT(p);
	if
	:: epoch[e].at[p].state == Nothing ->
		if
		:: LOCKED(p) == 0 -> epoch[e].votes[p] = PART(e, p)
		:: LOCKED(p) == 0 -> epoch[e].votes[p] = PART(e, p) & A /* it has no room for B */
		:: true
		fi;
#ifndef WITHOUT_DEDUPLICATION
		epoch[e].votes[p] = epoch[e].votes[p] & ~executed[p];
#endif
		epoch[e].at[p].state = Prepared;
		epoch[e].at[p].calls = epoch[e].votes[p]
	:: else
	fi
}

inline execute(e, p, committed) {
	assert((executed[p] & epoch[e].at[p].calls & committed) == 0); /* at most once */
	executed[p] = executed[p] | (epoch[e].at[p].calls & committed);
	epoch[e].at[p].state = Decided;
	epoch[e].at[p].calls = committed;
	check()
}

inline finish(e, p) {
	if
#ifdef WITHOUT_SEALS
	:: IS_OPEN(e, p) -> execute(e, p, epoch[e].decision)
#else
	:: epoch[e].at[p].state == Prepared -> execute(e, p, epoch[e].decision)
#endif
	:: else
	fi;
	if
	:: epoch[e].at[p].state == Decided && epoch[e].at[p].calls == epoch[e].decision ->
		epoch[e].finished = epoch[e].finished | BIT(p);
		check()
	:: else
	fi
}

inline seal(e, p) {
	if
	:: epoch[e].at[p].state == Prepared -> epoch[e].at[p].state = Sealed
#ifndef WITHOUT_REFUSALS
	:: epoch[e].at[p].state == Nothing -> epoch[e].at[p].state = Refused
#endif
	:: else
	fi
}

inline resolve(e, p, committed) {
	if
	:: IS_OPEN(e, p) -> execute(e, p, committed)
	:: else
	fi
}

inline forget(e, p) {
	epoch[e].at[p].state = Nothing;
	epoch[e].at[p].calls = 0
}

inline pick(e, p) {
	if
	:: p = 0
	:: p = 1
	:: e == 0 -> p = 2
	fi
}

#ifdef WITHOUT_WAITING_TO_FORGET
#define MAY_FORGET(done, all) ((done) != 0)
#else
#define MAY_FORGET(done, all) (((done) & (all)) == (all))
#endif

proctype Sequencer(byte e) provided (!isOver) {
	byte p;
end:
	do
	:: atomic {
		pick(e, p);
		if
		:: (epoch[e].arrived & BIT(p)) == 0 -> prepare(e, p)
		:: !epoch[e].isDecided -> /* it may lack any of the votes */
			epoch[e].isDecided = true;
			if
			:: epoch[e].decision = ACCEPTED(e) & CALLS_OF(p)
			:: true
			fi
		:: epoch[e].isDecided -> finish(e, p)
		:: epoch[e].isDecided && MAY_FORGET(epoch[e].finished, WRITERS(epoch[e].decision)) && epoch[e].at[p].state == Decided ->
			forget(e, p)
		:: else
		fi;
		if
		:: epoch[e].isDecided -> epoch[e].votes[0] = 0; epoch[e].votes[1] = 0; epoch[e].votes[2] = 0 /* fewer states */
		:: else
		fi;
		p = 0
	}
	od
}

#ifdef WITHOUT_ASKING_ALL
#define MAY_ABORT(asked, e) ((asked) != 0)
#else
#define MAY_ABORT(asked, e) ((asked) == PARTICIPANTS(e))
#endif

proctype Recovery(byte e) provided (!isOver) {
	byte p, asked, resolved, outcome;
	bool isKnown;
end:
	do
	:: atomic {
		pick(e, p);
		if
		:: !isKnown ->
			seal(e, p);
			asked = asked | BIT(p);
			if
			:: epoch[e].at[p].state == Decided -> isKnown = true; outcome = epoch[e].at[p].calls; asked = 0
			:: epoch[e].at[p].state != Decided && MAY_ABORT(asked, e) -> isKnown = true; asked = 0
			:: else
			fi
		:: isKnown -> resolve(e, p, outcome); resolved = resolved | BIT(p)
		:: isKnown && MAY_FORGET(resolved, WRITERS(outcome)) && epoch[e].at[p].state == Decided -> forget(e, p)
		:: else
		fi;
		p = 0
	}
	od
}

/* From wherever the others have stopped, one recovery that reaches all partitions leaves no lock, and no call half done. */
inline recoverAll() {
	for (e : 0 .. EPOCHS - 1) {
		outcome = 0;
		for (p : 0 .. PARTITIONS - 1) {
			seal(e, p);
			outcome = (epoch[e].at[p].state == Decided -> outcome | epoch[e].at[p].calls : outcome)
		}
		for (p : 0 .. PARTITIONS - 1) {
			resolve(e, p, outcome)
		}
	}
	assert((LOCKED(0) | LOCKED(1) | LOCKED(2)) == 0);
	assert(executed[0] == (executed[1] & A) && executed[2] == (executed[1] & B))
}

init {
	byte e, p, outcome;
	atomic {
		run Sequencer(0);
		run Recovery(0);
#ifdef RESEND
		run Sequencer(1)
#else
		run Recovery(0)
#endif
	}
	d_step {
		recoverAll();
		isOver = true
	}
}
