namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>
/// Finds free ports in the layout of <c>aq cluster --base-port</c>. A port is not reused until the whole range has been handed out.
/// </summary>
internal static class FreePorts
{
    private const int PeerOffset = 4710;
    private const int Nodes = 9;
    private const int First = 10_000;
    private const int Last = 27_000;

    private static readonly Lock s_lock = new();
    private static int s_next = First + (Environment.ProcessId * 20 % (Last - First));

    public static int BasePort()
    {
        lock (s_lock)
        {
            for (var attempts = 0; attempts < 200; attempts++)
            {
                s_next = s_next + 20 > Last ? First : s_next + 20;
                if (Enumerable.Range(1, Nodes).All(i => Loopback.IsFree(s_next + i) && Loopback.IsFree(s_next + PeerOffset + i)))
                    return s_next;
            }
        }

        throw new InvalidOperationException("No free ports on loopback.");
    }

    public static string Client(int basePort, int number) => $"127.0.0.1:{basePort + number}";

    public static string Peer(int basePort, int number) => $"127.0.0.1:{basePort + PeerOffset + number}";
}
