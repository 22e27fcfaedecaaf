namespace ActorQuorum.Client.Calls;

/// <summary>
/// Holds a warning, for the host's log and health check, while the configured endpoints lead to a different cluster than the one that the
/// running client uses. A restarted replica would then connect to that other cluster.
/// </summary>
internal sealed class SettingsMismatch
{
    private volatile string? _warning;
    private string? _reported;

    /// <summary>The warning, or null while the settings lead to the client's own cluster.</summary>
    public string? Warning => _warning;

    /// <summary>Receives each new <see cref="Warning"/>, and null when the mismatch has ended.</summary>
    public Action<string?>? Listener { get; set; }

    /// <summary>
    /// Sets the warning. <paramref name="chosen"/> is the different cluster that a new client would choose, or null if there is none.
    /// </summary>
    public void Update(SeenCluster home, SeenCluster? chosen) => _warning = chosen is null
        ? null
        : $"The configured endpoints lead to cluster {chosen.Fingerprint}, but this client stays with cluster "
            + $"{home.Fingerprint}, which still responds. "
            + "A restarted replica would use the other cluster, so two replicas could hold the same lock. "
            + "Correct the endpoints, or stop the old cluster and restart the application.";

    /// <summary>Calls the listener if the warning has changed. The caller must hold no lock, because a logger can block.</summary>
    public void Report()
    {
        var warning = _warning;
        if (Listener is { } listener && Interlocked.Exchange(ref _reported, warning) != warning) listener(warning);
    }
}
