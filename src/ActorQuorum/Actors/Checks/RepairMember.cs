namespace ActorQuorum.Actors.Checks;

/// <summary>Asks the ElectionActor to make a damaged member replace its state, provided that all voters are reachable.</summary>
internal sealed record RepairMember(MemberId Member, long CheckNumber);
