using System.Runtime.InteropServices;
using ActorQuorum.Chaos.Pressure;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>A new file system in an image file, which can lose its power.</summary>
internal sealed partial class LoopDisk : IDisposable
{
    private const long SizeBytes = 600 << 20;

    // FS_IOC_SHUTDOWN with the flag that leaves the journal unflushed. ext4 and XFS share both numbers.
    private const uint ShutDown = 0x8004587D;
    private const uint WithoutFlush = 2;

    private readonly string _root;
    private readonly string _image;

    /// <exception cref="SetupException">The image cannot be formatted or mounted.</exception>
    public LoopDisk(string root, string fileSystem)
    {
        (_root, _image) = (root, $"{root}.img");
        Directory.CreateDirectory(root);
        using (var image = new FileStream(_image, FileMode.CreateNew)) image.SetLength(SizeBytes);
        SmallDisk.Run($"mkfs.{fileSystem}", "-q", _image);
        Mount();
    }

    /// <summary>Shuts the file system down, so that it loses everything that is not flushed.</summary>
    /// <exception cref="SetupException">Something other than this disk's image is mounted there. Nothing is shut down.</exception>
    public void CutPower()
    {
        using var root = Open(_root, 0);
        if (root.IsInvalid || FindImage(root) != _image) throw new SetupException($"{_root} is not a mount of {_image}.");
        if (Control(root, ShutDown, WithoutFlush) != 0) throw new SetupException($"{_root} cannot be shut down.");
    }

    /// <summary>Mounts the disk again. No process may have one of its files open.</summary>
    public void RestorePower()
    {
        SmallDisk.Run("umount", _root);
        Mount();
    }

    public void Dispose()
    {
        SmallDisk.Run("umount", _root);
        File.Delete(_image);
    }

    /// <summary>Asks the kernel about the handle itself, because the path could lead elsewhere by now.</summary>
    private static string? FindImage(SafeFileHandle directory)
    {
        var mount = File.ReadLines($"/proc/self/fdinfo/{directory.DangerousGetHandle()}")
            .Single(line => line.StartsWith("mnt_id:", StringComparison.Ordinal)).Split('\t')[1];
        var device = File.ReadLines("/proc/self/mountinfo").Select(line => line.Split(' ')).First(fields => fields[0] == mount)[2];
        var image = $"/sys/dev/block/{device}/loop/backing_file";
        return File.Exists(image) ? File.ReadAllText(image).TrimEnd('\n') : null;
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(SafeFileHandle file, nuint request, in uint argument);

    private void Mount() => SmallDisk.Run("mount", "-o", "loop", _image, _root);
}
