using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Benchmarks.Harness;

internal static class FreePorts
{
    /// <summary>Returns distinct loopback ports that are not in use.</summary>
    public static int[] Find(int count)
    {
        TcpListener[] probes = [.. Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        foreach (var probe in probes) probe.Start();
        int[] ports = [.. probes.Select(probe => ((IPEndPoint)probe.LocalEndpoint).Port)];
        foreach (var probe in probes) probe.Dispose();
        return ports;
    }
}
