namespace ActorQuorum.Platform;

/// <summary>
/// Allows one warning of each kind per period, so that a peer that tries to connect twenty times a second cannot fill the disk.
/// </summary>
internal sealed class LogThrottle(TimeProvider time, TimeSpan period)
{
    /// <summary>
    /// The number of periods between warnings about a peer that belongs to another cluster or has an invalid certificate. Such a peer
    /// keeps reconnecting until an operator fixes its settings, so more frequent warnings would not help.
    /// </summary>
    public const int ForeignPeriods = 60;

    private const int MaxKinds = 256;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _lastLoggedAt = [];

    /// <summary>Returns true at most once per kind within the given number of periods.</summary>
    public bool Allows(string kind, int periods = 1)
    {
        var now = time.GetTimestamp();
        lock (_gate)
        {
            if (_lastLoggedAt.TryGetValue(kind, out var before) && time.GetElapsedTime(before, now) < period * periods)
            {
                return false;
            }

            // Bound memory use, at the cost of occasionally repeating a warning early.
            if (_lastLoggedAt.Count >= MaxKinds)
            {
                _lastLoggedAt.Clear();
            }

            _lastLoggedAt[kind] = now;
            return true;
        }
    }
}
