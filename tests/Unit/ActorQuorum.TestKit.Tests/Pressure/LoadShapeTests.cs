using ActorQuorum.Proofs.Loads;
using ActorQuorum.Proofs.Pressure;

namespace ActorQuorum.TestKit.Tests.Pressure;

public sealed class LoadShapeTests
{
    private static readonly LoadScale s_realScale = new(3 << 19, 100 << 20, 300 << 20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_hundred_seeds_reach_every_dimension(bool isReal)
    {
        var scale = isReal ? s_realScale : PressureSettings.Scale;
        var shapes = Draw(200, scale);

        Enum.GetValues<LoadKind>().ShouldBeSubsetOf(shapes.SelectMany(shape => shape.Writers));
        Enum.GetValues<AdverseCondition>().ShouldBeSubsetOf(shapes.SelectMany(shape => shape.AdverseConditions));
        Enum.GetValues<DeleteStyle>().ShouldBeSubsetOf(shapes.Select(shape => shape.Deletes));
        shapes.ShouldContain(shape => shape.AdverseConditions.IsEmpty);
        shapes.ShouldContain(shape => shape.KeyBytes < 40 && shape.ValueBytes == 1);
        shapes.ShouldContain(shape => shape.KeyBytes > 200 && shape.KeyBytes < 1000 && shape.HasCommonPrefix);
        shapes.ShouldContain(shape => shape.KeyBytes > scale.RequestBytes / 2 && !shape.HasCommonPrefix);
        shapes.ShouldContain(shape => shape.ValueBytes > scale.RequestBytes / 2);
        shapes.ShouldContain(shape => shape.PutsPerRequest == 1);
        shapes.ShouldContain(shape => shape.Writers.Contains(LoadKind.LargeLease) && shape.RevokesLeases);
        shapes.ShouldContain(shape => shape.Writers.Contains(LoadKind.LargeLease) && !shape.RevokesLeases);
        shapes.ShouldContain(shape => shape.KeepsSomeKeys);
        shapes.ShouldContain(shape => shape.DiskBytes < scale.MinDiskBytes * 1.2);
        shapes.ShouldContain(shape => shape.DiskBytes > scale.MaxDiskBytes * 0.8);
        shapes.ShouldAllBe(shape => shape.DiskBytes >= scale.MinDiskBytes && shape.DiskBytes <= scale.MaxDiskBytes);
    }

    [Fact]
    public void Some_transactions_are_wider_than_the_usual_limit() =>
        Draw(1000, PressureSettings.Scale).ShouldContain(shape => shape.PutsPerRequest > LoadShape.UsualTxnOperations);

    [Fact]
    public void No_request_exceeds_the_limit_of_its_scale()
    {
        foreach (var shape in Draw(300, PressureSettings.Scale))
        {
            var generator = new LoadGenerator(shape, writer: 0);
            foreach (var operation in generator.Load().Take(12).ToList().Concat(generator.CleanUp()))
            {
                var request = (operation as LoadOperation.Write)?.Request ?? (operation as LoadOperation.Delete)?.Request;
                (request?.CalculateSize() ?? 0).ShouldBeLessThan(shape.Scale.RequestBytes, shape.ToString());
            }
        }
    }

    private static List<LoadShape> Draw(int count, LoadScale scale) =>
        [.. Enumerable.Range(1, count).Select(seed => LoadShape.CreateRandom((ulong)seed, scale))];
}
