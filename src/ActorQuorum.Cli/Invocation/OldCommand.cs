using System.Globalization;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Backward compatibility for <c>actorquorum</c>, the name of the command line in the first release. When the program is started under that
/// name, it keeps that release's behaviour wherever <c>aq</c> differs.
/// </summary>
internal static class OldCommand
{
    public const string Name = "actorquorum";

    public const string Library = "actorquorum-cli.dll";

    /// <summary>Whether this process was started as <c>actorquorum</c> instead of <c>aq</c>.</summary>
    public static bool IsRunning { get; } = Path.GetFileName(Environment.GetCommandLineArgs()[0]) == Library;

    /// <summary>How many columns <c>status -o simple</c> prints. The first release ended with the size.</summary>
    public static int StatusColumns => IsRunning ? 7 : int.MaxValue;

    /// <summary>Keeps the first release's metric label values, if the program runs under its former name.</summary>
    public static void ApplyIfRunning()
    {
        if (IsRunning) AppContext.SetSwitch(OldLabelValues.Switch, true);
    }

    /// <summary>
    /// Whether an environment variable must be ignored. The first release did not read etcdctl's environment variables, which may point to
    /// another cluster.
    /// </summary>
    public static bool Ignores(string variable) => IsRunning && variable.StartsWith("ETCDCTL_", StringComparison.Ordinal);

    public static string DescribeQueue(Peer peer) =>
        string.Create(CultureInfo.InvariantCulture, $"{peer.QueuedMessages} queued, {Show.Size(peer.QueuedBytes)}");
}
