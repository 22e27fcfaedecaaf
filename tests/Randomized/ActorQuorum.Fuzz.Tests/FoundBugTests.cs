using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Fuzz.Tests.Targets;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Watches;
using Grpc.Core;

namespace ActorQuorum.Fuzz.Tests;

/// <summary>Regression tests for inputs that the fuzzer found.</summary>
public sealed class FoundBugTests
{
    [Fact]
    public async Task A_partial_JSON_literal_before_an_empty_segment_is_rejected()
    {
        var first = new Segment("n"u8.ToArray());
        var body = new ReadOnlySequence<byte>(first, 0, first.AddEmpty(), 0);
        using var requests =
            new GatewayRequestReader(PipeReader.Create(body), WatchRequest.Descriptor, limitBytes: 100, MemoryBudget.Unlimited);

        (await Should.ThrowAsync<RpcException>(() => requests.MoveNext(default))).StatusCode.ShouldBe(StatusCode.InvalidArgument);
    }

    /// <summary>The parser copied the message each time a field was repeated, so a 4 KB request allocated 2 MB.</summary>
    [Fact]
    public void A_watch_request_with_many_parts_is_refused()
    {
        byte[] request = [10, 3, 10, 1, 97, .. Enumerable.Repeat<byte[]>([10, 0], 1000).SelectMany(part => part)];

        Should.Throw<RpcException>(() => WatchBinding.Parse(request)).StatusCode.ShouldBe(StatusCode.InvalidArgument);
        WatchBinding.Parse(request[..5]).CreateRequest.Key.ToStringUtf8().ShouldBe("a");
    }

    [Fact]
    public void A_message_of_the_constant_election_with_many_parts_is_refused()
    {
        byte[] ballot = [.. Enumerable.Repeat<byte[]>([42, 0], 1000).SelectMany(part => part)];

        Should.Throw<MalformedMessageException>(() => MessageEncoding.Decode("BA", default, ballot)).Message.ShouldContain("fields");
    }

    [Theory]
    [InlineData("01 FFFFFFFFFFFFFFFF7F 07 00 00")]
    [InlineData("01 02 00 01 0261 02 02 FFFFFFFFFFFFFFFF7F 00 00 00")]
    public void A_state_whose_revision_or_version_would_overflow_is_refused(string state) =>
        Should.Throw<SnapshotDamagedException>(() => StoreTargets.State.Decode(Convert.FromHexString(state.Replace(" ", ""))))
            .Message.ShouldContain($"{long.MaxValue}");

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(byte[] bytes) => Memory = bytes;

        public Segment AddEmpty()
        {
            var empty = new Segment([]) { RunningIndex = Memory.Length };
            Next = empty;
            return empty;
        }
    }
}
