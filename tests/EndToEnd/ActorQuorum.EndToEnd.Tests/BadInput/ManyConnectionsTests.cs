using System.Net;
using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

/// <summary>Clients that connect and do nothing.</summary>
public sealed class ManyConnectionsTests
{
    private const int OpenFiles = 320;

    [SkippableFact]
    public async Task Idle_connections_and_value_files_do_not_exhaust_file_descriptors()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux limits the files of a process in this way.");
        await using var cluster = new RealCluster(1, "actorquorum.storage.segment-size = 64KiB");
        var node = cluster.Nodes[0];
        node.OpenFiles = OpenFiles;
        await cluster.StartAsync();
        await node.Process!.WaitForOutputAsync($"This process can open {OpenFiles} files");

        for (var i = 0; i < OpenFiles / 2; i++) await node.PutAsync($"stored{i}", new string('x', 270_000));
        var idle = new List<Socket>();
        try
        {
            for (var i = 0; i < OpenFiles; i++)
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                idle.Add(socket);
                await socket.ConnectAsync(IPEndPoint.Parse(node.ClientAddress));
                await SendPrefaceAsync(socket);
            }

            for (var i = 0; i < 20; i++) await node.PutAsync("large", new string('x', 100_000));
        }
        finally
        {
            idle.ForEach(socket => socket.Dispose());
        }

        Directory.GetFiles(Path.Combine(node.DataDirectory, "log")).Length.ShouldBeGreaterThan(10, "each value needs a new segment");
    }

    /// <summary>Sends the HTTP/2 preface, because the server evicts connections that have sent nothing.</summary>
    private static async Task SendPrefaceAsync(Socket socket)
    {
        try
        {
            await socket.SendAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
        }
        catch (SocketException)
        {
            // There were too many connections, so the node has closed this one.
        }
    }
}
