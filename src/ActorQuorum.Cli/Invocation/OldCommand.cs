using System.Globalization;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// The command of the first release, <c>actorquorum</c>. Where that release and <c>aq</c> contradict each other, the name by which the
/// program was started decides.
/// </summary>
internal static class OldCommand
{
    public const string Name = "actorquorum";

    public const string Library = "actorquorum-cli.dll";

    public static bool IsRunning { get; } = Path.GetFileName(Environment.GetCommandLineArgs()[0]) == Library;

    /// <summary>How many columns <c>status -o simple</c> prints. The first release ended with the size.</summary>
    public static int StatusColumns => IsRunning ? 7 : int.MaxValue;

    public static void ApplyIfRunning()
    {
        if (IsRunning) AppContext.SetSwitch(OldLabelValues.Switch, true);
    }

    /// <summary>The first release did not read etcdctl's variables, which may point to another cluster.</summary>
    public static bool Ignores(string variable) => IsRunning && variable.StartsWith("ETCDCTL_", StringComparison.Ordinal);

    public static string DescribeQueue(Peer peer) =>
        string.Create(CultureInfo.InvariantCulture, $"{peer.QueuedMessages} queued, {Show.Size(peer.QueuedBytes)}");
}
