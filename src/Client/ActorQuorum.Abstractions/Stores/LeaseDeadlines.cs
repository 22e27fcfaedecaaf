namespace ActorQuorum.Stores;

/// <summary>
/// The local deadlines of a <see cref="RenewedLease"/> if no further keep-alive succeeds, as <see cref="TimeProvider"/> timestamps.
/// </summary>
/// <param name="AtRisk">When the holder should begin to stop its work.</param>
/// <param name="Lost">When the lease counts as lost, so the holder's work must have stopped.</param>
internal readonly record struct LeaseDeadlines(long AtRisk, long Lost);
