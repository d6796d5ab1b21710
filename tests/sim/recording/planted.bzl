"""Planted bugs in the core: the file that each one patches, and the first finding of a replay of the recordings."""

PLANTED = {
    "C1": ("core/replication.cc", ["CommitOnlyCurrentTermProp", "Refinement"]),
    "C11": ("core/replication.cc", ["Refinement"]),
    "D2": ("core/following.cc", ["EntryDurableBeforeAckProp", "Refinement"]),
    "D8": ("core/apply.cc", ["CommitWithinLogInv", "Refinement"]),
    "G1": ("core/following.cc", ["PermittedLogChangesProp", "Refinement"]),
    "G2": ("core/following.cc", ["FollowerCommitBoundProp", "Refinement"]),
    "M1": ("core/membership.cc", ["CurrentTermCommitBeforeChangeProp", "Refinement"]),
    "V1": ("core/election.cc", ["Refinement"]),
    "V5": ("core/election.cc", ["Refinement"]),
    "V8": ("core/action.cc", ["TermDurableBeforeReplyProp", "Refinement"]),
}
