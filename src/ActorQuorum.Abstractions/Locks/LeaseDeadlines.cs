namespace ActorQuorum.Locks;

/// <summary>The timestamps at which a lease that is not renewed again changes its state.</summary>
/// <param name="AtRisk">When work should start to end.</param>
/// <param name="Lost">When work must have ended.</param>
internal readonly record struct LeaseDeadlines(long AtRisk, long Lost);
