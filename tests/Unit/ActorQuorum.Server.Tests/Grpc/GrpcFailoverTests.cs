using System.Net;
using System.Net.Sockets;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>Checks the HTTP/2 frames with which a drained member sends a gRPC client away.</summary>
public sealed class GrpcFailoverTests
{
    private const byte Data = 0;
    private const byte Headers = 1;
    private const byte Reset = 3;
    private const byte Settings = 4;
    private const byte GoAway = 7;

    private static readonly byte[] s_library = [0, 2, 0, 0, 0, 0];

    [Fact]
    public async Task No_stream_after_the_one_that_GOAWAY_names_is_processed_even_if_the_member_returns()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await using var connection = await ConnectAsync(fixture, s_library, Put(1));
        await ReadAsync(connection, Data);
        var replica = DrainGateTests.Withdraw(fixture);

        await connection.WriteAsync(Put(3));

        (await ReadAsync(connection, GoAway)).ShouldBe([0, 0, 0, 1, 0, 0, 0, 0], "the last stream is 1, without an error");
        (await ReadAsync(connection, Reset)).ShouldBe([0, 0, 0, 7], "stream 3 is refused");
        replica.ServiceStatus.DrainNotice = null;
        await connection.WriteAsync(Put(5));
        (await ReadAsync(connection, Reset)).ShouldBe([0, 0, 0, 7], "stream 5 is refused");
        (await new QuorumStore(fixture.Node).GetAsync("key"))!.Version.ShouldBe(1);
    }

    [Fact]
    public async Task Only_the_refused_library_cannot_connect_and_only_for_a_minute()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        DrainGateTests.Withdraw(fixture);
        (await CanConnectAsync(s_library, [])).ShouldBeTrue("a client that has made no data call");

        await using (var refused = await ConnectAsync(fixture, s_library, Put(1))) await ReadAsync(refused, GoAway);
        await using (var unknown = await ConnectAsync(fixture, [], Put(1))) await ReadAsync(unknown, GoAway);

        (await CanConnectAsync(s_library, [])).ShouldBeFalse("the refused client");
        (await CanConnectAsync(s_library, Call(1, ServerFixture.Status, new StatusRequest()))).ShouldBeTrue("a proxy");
        (await CanConnectAsync([0, 3, 0, 0, 0, 9], [])).ShouldBeTrue("another library");
        (await CanConnectAsync([], [])).ShouldBeTrue("a probe that is written in Go");
        time.Advance(TimeSpan.FromMinutes(1));
        (await CanConnectAsync(s_library, [])).ShouldBeTrue("the refused client, a minute later");

        async Task<bool> CanConnectAsync(byte[] settings, byte[] call)
        {
            await using var connection = await ConnectAsync(fixture, settings, call);
            return await ReadAsync(connection, Settings) is not null;
        }
    }

    [Fact]
    public async Task A_login_fails_over_only_if_the_drained_member_is_stale()
    {
        const string Login = "/etcdserverpb.Auth/Authenticate";
        await using var fixture = await ServerFixture.OpenAsync();
        var replica = DrainGateTests.Withdraw(fixture);
        await using var connection = await ConnectAsync(fixture, s_library, Call(1, Login, new AuthenticateRequest()));
        (await ReadAsync(connection, Headers)).ShouldNotBeNull();

        replica.Problems.Set(new(ProblemKind.CannotCatchUp, "The disk is full.", "Free some space."));
        await connection.WriteAsync(Call(3, Login, new AuthenticateRequest()));

        (await ReadAsync(connection, GoAway)).ShouldBe([0, 0, 0, 1, 0, 0, 0, 0], "only the first login was processed");
    }

    private static async Task<NetworkStream> ConnectAsync(ServerFixture fixture, byte[] settings, byte[] call)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        byte[] bytes = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0, settings), .. call];
        await socket.SendAsync(bytes);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Returns the payload of the next frame of a type, or null if the server closes the connection first.</summary>
    private static async Task<byte[]?> ReadAsync(NetworkStream connection, byte type)
    {
        var header = new byte[9];
        while (await connection.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false).AsTask().InTime() > 0)
        {
            var payload = new byte[(header[1] << 8) | header[2]];
            await connection.ReadExactlyAsync(payload).AsTask().InTime();
            if (header[3] == type) return payload;
        }

        return null;
    }

    private static byte[] Put(byte stream) => Call(stream, ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("key") });

    private static byte[] Call(byte stream, string method, IMessage request)
    {
        const byte EndStream = 1;
        const byte EndHeaders = 4;
        byte[] fields =
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":path", method), .. Field(":authority", "localhost"),
            .. Field("content-type", "application/grpc"), .. Field("user-agent", "grpc-python/1.51.1"),
        ];
        return [.. Frame(Headers, EndHeaders, stream, fields), .. Frame(Data, EndStream, stream, WireClient.Frame(request))];
    }

    private static byte[] Field(string name, string value) =>
        [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    private static byte[] Frame(byte type, byte flags, byte stream, byte[] payload) =>
        [0, 0, (byte)payload.Length, type, flags, 0, 0, 0, stream, .. payload];
}
