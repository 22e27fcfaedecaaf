using ActorQuorum.Actors.Snapshots;

namespace ActorQuorum.Tests.Actors.Snapshots;

public sealed class SendWindowTests
{
    private const int ChunkBytes = 64 << 10;

    [Theory]
    [InlineData(60, 100, 25, 100)]
    [InlineData(60, 8, 7.5, 8)]
    [InlineData(1, 1, 0.9, 1)]
    public void A_transfer_fills_its_link_without_a_long_queue(int tripMs, int linkMegabytes, double minMegabytes, double maxMegabytes)
    {
        var (window, trip) = (new SendWindow(), TimeSpan.FromMilliseconds(tripMs));
        var inFlight = new Queue<TimeSpan>();
        var (now, linkFreeAt) = (TimeSpan.Zero, TimeSpan.Zero);
        var (sent, acknowledged) = (0L, 0L);
        while (now < TimeSpan.FromSeconds(10))
        {
            while (sent - acknowledged + ChunkBytes <= window.SizeBytes)
            {
                linkFreeAt = (linkFreeAt > now ? linkFreeAt : now) + TimeSpan.FromSeconds(ChunkBytes / (linkMegabytes * 1e6));
                inFlight.Enqueue(linkFreeAt + trip);
                window.OnSent(sent += ChunkBytes, acknowledged, now);
            }

            now = inFlight.Dequeue();
            window.OnAcknowledged(acknowledged += ChunkBytes, now);
        }

        (acknowledged / now.TotalSeconds / 1e6).ShouldBeInRange(minMegabytes, maxMegabytes);
        window.PeakBytes.ShouldBeLessThanOrEqualTo(Math.Max(256 << 10, (3 * tripMs * linkMegabytes * 1000) + (2 * ChunkBytes)));
    }
}
