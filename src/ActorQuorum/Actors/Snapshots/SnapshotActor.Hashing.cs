using ActorQuorum.Core;
using ActorQuorum.KeyValues;
using Akka.Actor;

namespace ActorQuorum.Actors.Snapshots;

/// <content>Hashes the state incrementally and at a limited rate, so that members can compare their states.</content>
internal sealed partial class SnapshotActor
{
    private readonly RateBound _hashing;
    private Hashing? _hashed;

    private void BeginHashing(HashState work)
    {
        if (_hashed is { IsBusy: false } former) former.Scan.Dispose();
        _hashed = new(work, new(work.View, work.Wanted.Revision));
    }

    private void ContinueHashing()
    {
        if (_hashed is not { IsBusy: false } hashed || !_hashing.IsOpen(_context.Now)) return;
        hashed.IsBusy = true;
        var before = hashed.Scan.HashedBytes;
        _disk.Run(() => hashed.HasMore = hashed.Scan.Advance(PieceBytes), () => OnPieceHashed(hashed, hashed.Scan.HashedBytes - before));
    }

    private void OnPieceHashed(Hashing hashed, long sizeBytes)
    {
        hashed.IsBusy = false;
        _hashing.Spend(sizeBytes);
        if (hashed.HasMore && _hashed == hashed) return;
        if (_hashed == hashed)
        {
            _hashed = null;
            _context.Node.Tell(new StateHashed(hashed.Work.For, hashed.Work.Wanted.Number, hashed.Scan.Finish()));
        }

        hashed.Scan.Dispose();
    }

    private sealed class Hashing(HashState work, DigestScan scan)
    {
        public HashState Work => work;

        public DigestScan Scan => scan;

        public bool IsBusy { get; set; }

        public bool HasMore { get; set; }
    }
}
