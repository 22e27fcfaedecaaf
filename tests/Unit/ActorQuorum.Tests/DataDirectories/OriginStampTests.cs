using ActorQuorum.DataDirectories;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class OriginStampTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorquorum-origin-");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_backup_of_a_running_node_is_a_copy_even_if_it_is_restored_in_place(bool isRestored)
    {
        var running = new OriginStamp(_folder.FullName, incarnation: 1);
        var backup = File.ReadAllText(running.Path);
        Skip.If(backup.Length == 0, "The file system has no times of creation.");
        AwaitNextFileTime(running.Path);
        running.Close();

        if (isRestored) File.WriteAllText(running.Path, backup);

        for (var start = 0; start < 2; start++)
        {
            var next = new OriginStamp(_folder.FullName, incarnation: 1);
            next.IsCopy.ShouldBe(isRestored);
            next.Close();
        }
    }

    [SkippableTheory]
    [InlineData(1ul, true)]
    [InlineData(2ul, false)]
    public void A_copy_whose_stamp_is_deleted_stays_a_copy_until_it_has_caught_up_or_is_recovered(ulong incarnation, bool isCopy)
    {
        var original = new OriginStamp(_folder.FullName, incarnation: 1);
        original.IsCopy.ShouldBeFalse("a directory that has never had a stamp is an original");
        var backup = File.ReadAllText(original.Path);
        Skip.If(backup.Length == 0, "The file system has no times of creation.");
        AwaitNextFileTime(original.Path);
        original.Close();
        File.WriteAllText(original.Path, backup);
        for (var start = 0; start < 2; start++) new OriginStamp(_folder.FullName, incarnation: 1).IsCopyConfirmed.ShouldBeFalse();
        File.ReadAllText(Path.Combine(_folder.FullName, "copied")).ShouldBe("0000000000000001 ", "later releases read this file");

        File.Delete(original.Path);
        var next = new OriginStamp(_folder.FullName, incarnation);

        (next.IsCopy, next.IsCopyConfirmed).ShouldBe((isCopy, isCopy));
        next.Renew();
        new OriginStamp(_folder.FullName, incarnation).IsCopy.ShouldBeFalse();
    }

    private static void AwaitNextFileTime(string path)
    {
        string later;
        do
        {
            later = $"{path}.{Guid.NewGuid():n}";
            File.WriteAllText(later, "");
        }
        while (FileIdentity.FindCreationTime(later) <= FileIdentity.FindCreationTime(path));
    }
}
