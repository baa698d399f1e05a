"""Each file here is a feature of the load, with one subclass of Workload. A new file needs no entry anywhere."""

import importlib
import pkgutil

from load.workload import Workload

for _module in pkgutil.iter_modules(__path__):
    importlib.import_module(f"{__name__}.{_module.name}")

ALL = sorted(Workload.__subclasses__(), key=lambda workload: workload.name())
