using System.Net;
using System.Net.Sockets;
using System.Text;

namespace ActorQuorum.Server.Tests.Listening;

internal static class RawClient
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    public static async Task<TcpClient> ConnectAsync(ServerFixture fixture)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        return client;
    }

    public static async Task<string> ReadToEndAsync(TcpClient client)
    {
        using var deadline = new CancellationTokenSource(s_timeout);
        var answer = new MemoryStream();
        try
        {
            await client.GetStream().CopyToAsync(answer, deadline.Token);
        }
        catch (Exception reset) when (reset is IOException or SocketException)
        {
            // The server reset the connection instead of closing it.
        }

        return Encoding.ASCII.GetString(answer.ToArray());
    }
}
