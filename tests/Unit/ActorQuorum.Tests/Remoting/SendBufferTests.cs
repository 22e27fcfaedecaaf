using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Remoting;

public sealed class SendBufferTests
{
    [Fact]
    public void All_followers_are_sent_a_large_entry_from_its_own_array()
    {
        var payload = new byte[1 << 20];
        SendBuffer[] followers = [new(), new()];
        foreach (var buffer in followers)
        {
            buffer.AppendFrame(ToFrame(Append([payload])));

            var slices = GetSlices(buffer);
            slices.Where(slice => slice.Span.Overlaps(payload)).Sum(slice => slice.Length).ShouldBe(payload.Length);
            slices.Count.ShouldBe(10);
        }
    }

    [Fact]
    public void The_slices_have_the_bytes_of_any_frames()
    {
        var random = new Random(1);
        var source = new byte[1 << 20];
        random.NextBytes(source);
        var buffer = new SendBuffer();
        for (var round = 0; round < 200; round++)
        {
            var expected = new MemoryStream();
            for (var frames = random.Next(1, 5); frames > 0; frames--)
            {
                var frame = ToFrame(random.Next(3) switch
                {
                    0 => Append([.. Enumerable.Range(0, random.Next(4)).Select(_ => DrawPayload())]),
                    1 => new RequestBatch([DrawForward(), DrawForward()], [new(1, null, null, null, ReadIndex: 5)]),
                    _ => DrawForward(),
                });
                var whole = new byte[frame.SizeBytes];
                frame.WriteTo(whole).ShouldBe(whole.Length);
                expected.Write(BitConverter.GetBytes(whole.Length));
                expected.Write(whole);
                buffer.AppendFrame(frame);
            }

            var sent = new MemoryStream();
            foreach (var slice in GetSlices(buffer))
            {
                slice.Length.ShouldBeInRange(1, 128 << 10);
                sent.Write(slice.Span);
            }

            buffer.SizeBytes.ShouldBe((int)expected.Length);
            sent.ToArray().AsSpan().SequenceEqual(expected.ToArray()).ShouldBeTrue($"round {round}");
            buffer.Clear();
        }

        Forward DrawForward() => new(1, RequestKind.Command, DrawPayload(), TimeSpan.FromSeconds(1));

        // The sizes are near those at which a payload is shared, or a slice ends.
        ReadOnlyMemory<byte> DrawPayload() =>
            source.AsMemory(random.Next(1000), Math.Max(0, (random.Next(5) * SharedPayload.MinBytes) + random.Next(-80, 20)));
    }

    private static List<ReadOnlyMemory<byte>> GetSlices(SendBuffer buffer) =>
        [.. Enumerable.Range(0, buffer.Slices).Select(buffer.GetSlice)];

    private static RemoteFrame ToFrame(PeerMessage message) => new([10, 1, 47], MessageEncoding.CreateSized(default, message));

    private static Consensus Append(ReadOnlyMemory<byte>[] payloads) => new(new AppendEntries(
        0, new(1), new(2), 1, 1, 0, 0, [.. payloads.Select((payload, i) => new Entry(i + 1, 1, EntryKind.Command, payload))], 0));
}
